// Pure: draws a schema, mistakes and other writes, from the forms of the application SQL generator.

import { FORMS } from "../application-sql/generator.ts";
import { COLUMNS, KEYS, Schema, TABLES } from "../application-sql/schema.ts";

/** The setup uses this key and deletes its row, so only the table's counter remembers it. */
export const USED_UP_ID = 500;
/** Without InnoDB's foreign keys, MySQL gets these wrong (test/foreign-keys.ts). */
const NEEDS_NATIVE_KEYS = /\b(REPLACE|IGNORE|DUPLICATE|JOIN)\b/;
const WRITES = ["insert", "replace", "upsert", "update", "delete", "joined update", "JSON update"];

export class Generator extends Schema {
  readonly database: string;
  /** Such a seed's mistakes are all updates that keep the keys. */
  readonly isBusy: boolean;
  /** Such a seed's mistakes all lower the counter `n`, which the application then raises. */
  readonly isCounting: boolean;
  readonly #isNative: boolean;

  constructor(seed: number, isNative: boolean) {
    super(seed);
    this.database = `app${seed}`;
    this.#isNative = isNative;
    this.isCounting = seed % 5 === 0;
    this.isBusy = seed % 4 < 2 || this.isCounting;
  }

  setup(): string[] {
    const counted = TABLES.filter((table) => table !== "loose" && this.is(0.5));
    return [
      ...TABLES.map((table) =>
        this.create(table).replace("id INT", counted.includes(table) ? "$& AUTO_INCREMENT" : "$&")
      ),
      ...TABLES.map((table) => this.fill(table)),
      ...counted.flatMap((table) => [
        `INSERT INTO ${table} (id) VALUES (${USED_UP_ID})`,
        `DELETE FROM ${table} WHERE id = ${USED_UP_ID}`,
      ]),
      ...this.#draw("trigger"),
      ...this.#draw("trigger"),
      // Whichever statement the undo used, a trigger that fired would change a row.
      ...["INSERT", "UPDATE"].map((
        event,
      ) => `CREATE TRIGGER ${this.name("t")} BEFORE ${event} ON ${
        this.one("parent", "child", "leaf")
      }
         FOR EACH ROW SET NEW.n = (NEW.n + 1) % 50`),
      `CREATE VIEW v AS SELECT ${COLUMNS} FROM ${this.table()}`,
      "CREATE PROCEDURE p () DELETE FROM leaf WHERE s = 'grün'",
    ];
  }

  /** The statements of one mistaken transaction. */
  mistake(): string[] {
    if (this.isBusy) {
      const rows = this.one("TRUE", `id > ${this.key()}`, "id % 2 = 0");
      if (this.isCounting) {
        const table = this.one("parent", "child", "leaf");
        return [`UPDATE ${table} SET n = ${this.one("0", "n - 1", "n - 5")} WHERE ${rows}`];
      }
      return [`UPDATE ${this.table()} SET ${this.columnAssignment()} WHERE ${rows}`];
    }
    const unchecked = (sql: string) => [
      "SET foreign_key_checks = 0",
      sql,
      "SET foreign_key_checks = 1",
    ];
    switch (this.pick({ wide: 10, write: 4, transaction: 4, truncate: 2, table: 2, database: 1 })) {
      case "wide":
        return [this.#wideWrite()];
      case "write":
        return this.#write();
      case "transaction":
        return ["BEGIN", this.#wideWrite(), ...this.#write(), this.#wideWrite(), "COMMIT"];
      case "truncate":
        return this.one(this.#draw("truncate"), unchecked(`TRUNCATE ${this.table()}`));
      case "table":
        return this.one(
          [`DROP TABLE ${this.one("leaf", "loose", "child, leaf")}`],
          unchecked(`DROP TABLE ${this.table()}`),
        );
      case "database":
        return [`DROP DATABASE ${this.database}`];
    }
  }

  /** It changes no primary key. */
  columnAssignment(): string {
    for (;;) {
      const assignment = this.is(0.2) ? `j = ${this.json()}` : this.assignment();
      if (!assignment.startsWith("id ")) return assignment;
    }
  }

  otherWrite(): string[] {
    const id = 2 * KEYS + this.below(2 * KEYS);
    return this.is(0.4)
      ? [`INSERT INTO ${this.table()} (${COLUMNS}) VALUES ${this.row(id)}`]
      : this.#write();
  }

  #wideWrite(): string {
    const [table, id] = [this.table(), KEYS + this.key()];
    const rows = this.one("TRUE", `id > ${this.key()}`, "id % 2 = 0", this.condition());
    // After a shift, each row has a key that another row had before.
    const shift = this.one("id = id + 1", "u = u + 1", "id = id + 10, u = u + 10");
    return this.one(
      `DELETE FROM ${table} WHERE ${rows} ORDER BY id DESC`,
      `DELETE FROM ${table} WHERE ${rows} ORDER BY id DESC`,
      `UPDATE ${table} SET ${this.assignment()} WHERE ${rows} ORDER BY id DESC`,
      `UPDATE ${table} SET ${shift} WHERE ${rows} ORDER BY id DESC`,
      `INSERT INTO ${table} (${COLUMNS}) VALUES ${this.row(id, id)}, ${this.row(id + 1, id + 1)}`,
    );
  }

  #write(): string[] {
    for (;;) {
      const statements = this.#draw(this.one(...WRITES));
      if (this.#isNative || !NEEDS_NATIVE_KEYS.test(String(statements))) return statements;
    }
  }

  #draw(form: string): string[] {
    return [FORMS[form]!(this)].flat();
  }
}
