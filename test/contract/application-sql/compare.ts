// Runs a seed on a group and on a reference server, and compares the results. The comparison reads
// whole tables, and shares no code with the product's own comparisons.

import type { Mysqld } from "../../../fixtures/mysqld/mod.ts";
import { generateRounds } from "./generator.ts";
import { catchUp, Client, type Group, openNewDatabase } from "./stage.ts";

/** One line for each row. With `exact`, also generated keys and the tables' definitions. */
export async function readContent(
  client: Client,
  database: string,
  exact = true,
): Promise<string[]> {
  const lines = [];
  for (const [name, type] of await client.query(`SHOW FULL TABLES FROM ${database}`)) {
    if (type === "VIEW") continue;
    const table = `${database}.${name}`;
    const definition = exact ? String(await client.query(`SHOW CREATE TABLE ${table}`)) : table;
    // A failed insert uses up numbers only on the primary.
    // Members also spell equal collations differently, so those come from SHOW COLUMNS.
    lines.push(definition.replace(/ (AUTO_INCREMENT=|CHARACTER SET |COLLATE )\w+/g, ""));
    if (exact) {
      const columns = await client.query(`SHOW FULL COLUMNS FROM ${table}`);
      lines.push(`${table} ${columns.map(([, , collation]) => collation)}`);
    }
    const columns = definition.includes("my_row_id") ? "*, my_row_id" : "*";
    const rows = await client.query(`SELECT ${columns} FROM ${table}`);
    lines.push(...rows.map((row) => `${table} ${JSON.stringify(row)}`));
  }
  return lines.sort();
}

export function findDifference(name: string, own: string[], primary: string[]): string[] {
  if (own.join("\n") === primary.join("\n")) return [];
  return [
    `${name} differs from the primary`,
    ...own.filter((line) => !primary.includes(line)).map((line) => `only there: ${line}`),
    ...primary.filter((line) => !own.includes(line)).map((line) => `only on the primary: ${line}`),
  ];
}

export type SeedResult = {
  /** Those of the first round that has any. */
  readonly problems: string[];
  readonly statements: { form: string; sql: string; errno: number }[];
  readonly content: string[];
};

export async function runSeed(
  seed: number,
  { members }: Group,
  reference: Mysqld,
): Promise<SeedResult> {
  const database = `app${seed}`;
  const clients = await Promise.all([
    openNewDatabase(members[0], database),
    openNewDatabase(reference, database),
    Client.open(reference, "root"),
    Client.open(members[0], "root"),
    ...members.slice(1).map((member) => Client.open(member, "root")),
  ]);
  const [application, plainApplication, plain, primary, ...secondaries] = clients;
  const { problems, statements }: Omit<SeedResult, "content"> = {
    problems: [],
    statements: [],
  };
  let content: string[] = [];
  try {
    for (const round of generateRounds(seed)) {
      for (const { form, sql } of round) {
        const [errno, right] = await Promise.all([
          application.attempt(sql),
          plainApplication.attempt(sql),
        ]);
        statements.push({ form, sql, errno });
        // The series give some errors different numbers.
        if ((errno === 0) !== (right === 0)) {
          problems.push(`error ${errno} instead of ${right}: ${sql}`);
        }
      }
      const [right, visible] = await Promise.all([
        readContent(plain, database, false),
        readContent(primary, database, false),
      ]);
      problems.push(...findDifference("the reference", right, visible));
      content = await readContent(primary, database);
      const errors = await Promise.all(secondaries.map((one) => catchUp(one, primary)));
      for (const [index, secondary] of secondaries.entries()) {
        const error = errors[index];
        if (error !== undefined) problems.push(`a secondary stopped: ${error}`);
        else {
          problems.push(
            ...findDifference("a secondary", await readContent(secondary, database), content),
          );
        }
      }
      if (problems.length > 0) break;
    }
    return { problems, statements, content };
  } finally {
    for (const client of clients) client.close();
  }
}
