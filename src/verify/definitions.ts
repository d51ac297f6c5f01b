// Compares the definitions of databases, tables, views, routines, triggers and events, and among
// members also the accounts. A standby does not replicate its source's accounts.
//
// The data dictionary cannot be locked. An object that does not match is therefore read three more
// times, and the servers catch up with each other in between. The difference is real if all
// readings are the same, and one server has run no DDL meanwhile.

import { SYSTEM_SCHEMAS } from "../api/cluster/source-scope.ts";
import { AGENT_USER } from "../api/names.ts";
import { readHiddenDetails, withHiddenDetails } from "../mysql/hidden-details.ts";
import {
  findMissingSchemaPrivileges,
  parseSchemaObjectKey,
  readDdlStatementCount,
  readSchemaObjectChecksums,
  type SchemaObject,
  type SchemaObjectChecksums,
} from "../mysql/schemas.ts";
import type { Session } from "../mysql/session.ts";
import { isProgramKind, requestProgramChecksums } from "../mysql/standby/program-checksums.ts";
import { ACCOUNT_KIND, readAccountChecksums, readAccountStatementCount } from "./accounts.ts";
import type { Comparison } from "./comparison.ts";
import { readExcerpts } from "./excerpts.ts";
import { agree, type Readings, splitByMajority } from "./majority.ts";
import { Obstacle, onEach, type Server, synchronize } from "./server.ts";

export type DefinitionOptions = {
  /** The source's agent reads the triggers and events, which a peer's account cannot see. */
  readonly isPeer: boolean;
  /** False for a view, which the checksums count as a table. */
  readonly isTable: (key: string) => boolean;
};

/** Limits the size of the status. */
const MAX_EXCERPTS = 20;

async function countChanges(session: Session): Promise<number> {
  return await readDdlStatementCount(session) + await readAccountStatementCount(session);
}

/** Returns the kinds of objects that MySQL hides from the account without an error. */
async function findHiddenKinds(session: Session, { name }: Server): Promise<string[]> {
  const missing = await findMissingSchemaPrivileges(session);
  const revoked = (await session.query("SHOW GRANTS")).flatMap(Object.values)
    .flatMap((grant) =>
      /^REVOKE .*\b(?:SELECT|VIEW|TRIGGER|EVENT)\b.* ON `(.*)`\.\*/.exec(grant)?.[1] ?? []
    )
    .filter((schema) => !SYSTEM_SCHEMAS.includes(schema));
  const kinds = missing.map((privilege) => privilege.toLowerCase());
  if (revoked.length === 0 && kinds.every(isProgramKind)) return kinds;
  throw new Obstacle(
    `the account on ${name} needs SELECT, SHOW VIEW, TRIGGER and EVENT on *.*, without a ` +
      "partial revoke. Grant them",
  );
}

export class DefinitionComparison {
  readonly #comparison: Comparison;
  readonly #options: DefinitionOptions;
  readonly #skippedKinds = new Set<string>();
  #excerpts = 0;
  #asksAgent = false;
  #comparesAccounts = false;
  #detailScope: "complete" | "portable" = "portable";

  constructor(comparison: Comparison, options: DefinitionOptions) {
    this.#comparison = comparison;
    this.#options = options;
  }

  /** @throws Obstacle if the tables cannot be compared either */
  async checkPrivileges(): Promise<void> {
    const comparison = this.#comparison;
    const hidden = await comparison.persist(() =>
      onEach(comparison.servers, (one) => one.use((session) => findHiddenKinds(session, one)))
    );
    for (const [{ isSource, name }, kinds] of hidden) {
      if (kinds.length === 0) continue;
      if (isSource && this.#options.isPeer) this.#asksAgent = true;
      else this.#skip(kinds, `Grant ${kinds.join(", ").toUpperCase()} on *.* at ${name}`);
    }
  }

  /**
   * Returns the servers on which each object differs, by the object's key.
   * @throws Obstacle if an object stays undecided
   */
  async run(): Promise<Map<string, Set<Server>>> {
    const comparison = this.#comparison;
    await comparison.persist(() => this.#chooseScope());
    const all = await comparison.persist(() => this.#read());
    const suspects = new Set([...all.values()].flatMap((checksums) => [...checksums.keys()]));
    this.#dropMatching(suspects, all);
    const proven = suspects.size === 0
      ? all
      : await comparison.persist(() => this.#prove(suspects));
    const blamed = new Map<string, Set<Server>>();
    for (const key of [...suspects].sort()) {
      blamed.set(key, this.#blame(key, readingsOf(key, proven)));
      await this.#addExcerpts(key, readingsOf(key, proven));
    }
    return blamed;
  }

  async #chooseScope(): Promise<void> {
    const { servers } = this.#comparison;
    const rows = await onEach(servers, (one) => one.query("SELECT @@version version"));
    const versions = [...rows.values()].map(([row]) => String(row?.version));
    this.#detailScope = new Set(versions).size === 1 ? "complete" : "portable";
    if (servers.some(({ isSource }) => isSource)) return;
    // An upgrade to another series adds privileges to accounts, on each member separately.
    this.#comparesAccounts = new Set(versions.map((one) => one.split(".", 2).join())).size === 1;
    if (this.#comparesAccounts) return;
    this.#skip([ACCOUNT_KIND], "Compare again when all members run the same MySQL series");
  }

  async #readFrom(
    session: Session,
    only?: readonly SchemaObject[],
  ): Promise<SchemaObjectChecksums> {
    const objects = withHiddenDetails(
      await readSchemaObjectChecksums(session, "complete", only),
      await readHiddenDetails(session, this.#detailScope, only),
    );
    return new Map([
      ...objects,
      ...this.#comparesAccounts ? await readAccountChecksums(session) : [],
    ]);
  }

  #skip(kinds: readonly string[], remedy: string): void {
    for (const kind of kinds) this.#skippedKinds.add(kind);
    const what = kinds.map((kind) => `${kind}s`).join(" and ");
    this.#comparison.leaveUndecided(`The ${what} were not compared. ${remedy}`);
  }

  async #read(only?: readonly SchemaObject[]): Promise<Map<Server, SchemaObjectChecksums>> {
    const comparison = this.#comparison;
    const { clock, signal } = comparison.options;
    const read = await comparison.paced(() =>
      onEach(
        comparison.servers,
        (server) => server.use((session) => this.#readFrom(session, only)),
      )
    );
    for (const [server, checksums] of read) {
      const needsPrograms = only?.some(({ kind }) => isProgramKind(kind)) ?? true;
      if (!server.isSource || !this.#asksAgent || !needsPrograms) continue;
      const wait = {
        agentUser: AGENT_USER,
        clock,
        signal,
        timeoutMs: comparison.lagSeconds * 1000,
        needsHiddenDetails: true,
      };
      const programs = await server.use((session) => requestProgramChecksums(session, wait));
      for (const [key, checksum] of programs ?? []) checksums.set(key, checksum);
      if (programs !== undefined) continue;
      this.#asksAgent = false;
      this.#skip(
        ["trigger", "event"],
        "The agent of the peer's primary did not list them: run the same release at both sites",
      );
    }
    return read;
  }

  #dropMatching(suspects: Set<string>, read: ReadonlyMap<Server, SchemaObjectChecksums>): void {
    for (const key of suspects) {
      const isSkipped = this.#skippedKinds.has(parseSchemaObjectKey(key).kind);
      if (isSkipped || agree(readingsOf(key, read))) suspects.delete(key);
    }
  }

  async #prove(suspects: Set<string>): Promise<Map<Server, SchemaObjectChecksums>> {
    const comparison = this.#comparison;
    const { lagSeconds, servers } = comparison;
    const countDdl = () => onEach(servers, (server) => server.use(countChanges));
    await synchronize(servers, lagSeconds);
    const before = await countDdl();
    const rounds: Map<Server, SchemaObjectChecksums>[] = [];
    while (rounds.length < 3) {
      if (rounds.length > 0) await synchronize(servers, lagSeconds);
      const read = await this.#read([...suspects].map(parseSchemaObjectKey));
      this.#dropMatching(suspects, read);
      if (suspects.size === 0) return read;
      rounds.push(read);
    }
    const after = await countDdl();
    const isSteady = (server: Server): boolean =>
      [...suspects].every((key) =>
        new Set(rounds.map((read) => read.get(server)?.get(key))).size === 1
      );
    if (!servers.every(isSteady) || servers.every((one) => before.get(one) !== after.get(one))) {
      const [first = ""] = suspects;
      throw new Obstacle(
        `${this.#describe(first)} does not match, but DDL statements keep running. Pause them`,
      );
    }
    await comparison.assertReplicating();
    return rounds[0] ?? new Map();
  }

  #blame(key: string, readings: Readings<Server>): Set<Server> {
    const { right, wrong } = splitByMajority(readings);
    const existsElsewhere = right.some((server) => readings.get(server) !== "");
    for (const server of wrong) {
      const detail = readings.get(server) === ""
        ? `missing on ${server.name}`
        : existsElsewhere
        ? parseSchemaObjectKey(key).kind === ACCOUNT_KIND
          ? "the login or the grants differ"
          : "the definition differs"
        : `exists only on ${server.name}`;
      const object = this.#describe(key);
      this.#comparison.blame(server, readings, { object, part: "definition", detail });
    }
    return new Set(wrong);
  }

  async #addExcerpts(key: string, readings: Readings<Server>): Promise<void> {
    const object = parseSchemaObjectKey(key);
    const { right: [other], wrong } = splitByMajority(readings);
    if (object.kind === ACCOUNT_KIND || other === undefined || readings.get(other) === "") return;
    const { findings } = this.#comparison.options;
    for (const server of wrong) {
      if (readings.get(server) === "" || ++this.#excerpts > MAX_EXCERPTS) continue;
      const excerpts = await readExcerpts(object, server, other);
      if (excerpts !== undefined) findings.addExcerpts(this.#describe(key), server.name, excerpts);
    }
  }

  #describe(key: string): string {
    const { kind, name, schema } = parseSchemaObjectKey(key);
    const isView = kind === "table" && !this.#options.isTable(key);
    return `${isView ? "view" : kind} ${schema}${name && `.${name}`}`;
  }
}

function readingsOf(
  key: string,
  read: ReadonlyMap<Server, SchemaObjectChecksums>,
): Readings<Server> {
  return new Map([...read].map(([server, checksums]) => [server, checksums.get(key) ?? ""]));
}
