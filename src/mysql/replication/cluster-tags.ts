// Reads and writes cluster tags in the AdminAPI's metadata, which the group replicates.

import { ignoreErrno, type Session } from "../session.ts";

const CLUSTERS_TABLE = "mysql_innodb_cluster_metadata.clusters";
export const tagSql = (tag: string): string => `attributes->>'$.tags.${tag}'`;
/** Unknown schema, unknown table and invalid view. Other errors do not prove absent metadata. */
export const NO_METADATA_ERRORS = [1049, 1146, 1356];

/** @throws SqlError */
export async function readClusterTag(session: Session, tag: string): Promise<string | undefined> {
  const sql = `SELECT ${tagSql(tag)} site FROM ${CLUSTERS_TABLE}`;
  const [row] = await session.query(sql).catch(ignoreErrno(...NO_METADATA_ERRORS)) ?? [];
  return typeof row?.site === "string" ? row.site : undefined;
}

/** Stores `value` as JSON text. @throws SqlError */
export async function writeClusterTag(session: Session, tag: string, value: object): Promise<void> {
  await session.query(`UPDATE ${CLUSTERS_TABLE} SET attributes = JSON_MERGE_PATCH(attributes, ?)`, [
    JSON.stringify({ tags: { [tag]: JSON.stringify(value) } }),
  ]);
}
