// The facts of a source that has no obstacle and no warning.

import { replicaSchema } from "../../../src/api/cluster/replica-fields.ts";
import type { ServerFacts, SourceFacts, TableFacts } from "../../../src/migration/facts.ts";

export const UUID = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa";
export const FOLLOW = "SELECT, REPLICATION SLAVE, REPLICATION CLIENT";
export const grant = (privileges: string): string => `GRANT ${privileges} ON *.* TO \`m\`@\`%\``;
export const DUMP_GRANT = grant(`${FOLLOW}, EVENT, SHOW VIEW, TRIGGER, LOCK TABLES`);
export const TABLE: TableFacts = {
  name: "t",
  engine: "InnoDB",
  hasKey: true,
  isEncrypted: false,
  bytes: 1,
};
export const ACCOUNT = { user: "app", host: "%", plugin: "caching_sha2_password", isLocked: false };
export const replica = replicaSchema.parse({
  enabled: true,
  source: { host: "old", credentialsSecret: { name: "old" } },
});

export function aServer({ variables, ...more }: Partial<ServerFacts> = {}): ServerFacts {
  return {
    variables: {
      ...{ version: "8.4.2-log", server_id: "1", log_bin: "ON", gtid_mode: "ON" },
      ...{ lower_case_table_names: "0", partial_revokes: "OFF", time_zone: "SYSTEM" },
      ...{ version_comment: "MySQL Community Server - GPL", event_scheduler: "ON", ...variables },
    },
    ...{ executed: `${UUID}:1-9`, purged: `${UUID}:1-3`, account: { user: "m", host: "%" } },
    ...{
      grants: [DUMP_GRANT, grant("AUDIT_ADMIN,BACKUP_ADMIN")],
      plugins: ["clone", ACCOUNT.plugin],
    },
    ...{ hasKeyring: false, hasLogFilter: false, hasChannel: false, rdsRetentionHours: undefined },
    ...{ memberIds: [], tables: [TABLE], brokenViews: [], accounts: [ACCOUNT], definers: [] },
    ...{ settings: {}, systemZone: [{ since: 0, offset: 0 }], zoneNames: [], filters: [] },
    ...{ hasReplicas: false, usesXa: false, overriders: [], programs: [], events: [] },
    hasForeignKeys: false,
    ...more,
  };
}

export const set = (variables: Record<string, string>): Partial<ServerFacts> => ({ variables });
export const runs = (version: string): Pick<SourceFacts, "target"> => ({
  target: aServer(set({ version, server_id: "1000" })),
});

export function facts(server: Partial<ServerFacts>, more: Partial<SourceFacts> = {}): SourceFacts {
  const source = aServer(server);
  const limits = { freeBytes: 2 ** 30, passwordBytes: 32 };
  return {
    source,
    donor: source,
    replica,
    from: { method: "Auto" },
    ...runs("8.4.7"),
    ...limits,
    ...more,
  };
}

export const PEER = { replica: { ...replica, peer: true } };
export const EVENT = {
  name: "e",
  definer: ACCOUNT,
  isEnabled: true,
  timeZone: "+00:00",
  charset: "latin1",
  collation: "latin1_bin",
};
