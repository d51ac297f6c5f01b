// Tags in the AdminAPI's metadata. They replicate within the group, and are cloned with the data.

import type { Session } from "./session.ts";

const CLUSTERS_TABLE = "mysql_innodb_cluster_metadata.clusters";

/** A string is returned as it is, and any other value as JSON. @throws SqlError */
export async function readMetadataTag(session: Session, name: string): Promise<string | undefined> {
  const [row] = await session.query(
    `SELECT attributes->>'$.tags.${name}' record FROM ${CLUSTERS_TABLE}`,
  );
  return typeof row?.record === "string" ? row.record : undefined;
}

/** @throws SqlError */
export async function writeMetadataTag(
  session: Session,
  name: string,
  value: string | readonly string[],
): Promise<void> {
  await session.query(`UPDATE ${CLUSTERS_TABLE} SET attributes = JSON_MERGE_PATCH(attributes, ?)`, [
    JSON.stringify({ tags: { [name]: value } }),
  ]);
}
