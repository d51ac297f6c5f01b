// Entries of the ConfigMap NAME-applications, for tests.

import type { WantedDatabase, WantedUser } from "../../../../../src/api/agent/applications.ts";

export const wantedDatabase = (
  name: string,
  more: Partial<WantedDatabase> = {},
): WantedDatabase => (
  { object: name, uid: `database ${name}`, since: 1, name, ...more }
);

export const wantedUser = (
  name: string,
  secretVersion: string,
  more: Partial<WantedUser> = {},
): WantedUser => ({
  object: name,
  uid: `user ${name}`,
  since: 1,
  name,
  grants: [],
  maxConnections: 0,
  maxQueriesPerHour: 0,
  requireTls: false,
  passwordOverlapMinutes: 60,
  adopt: false,
  secret: { name, uid: "secret", resourceVersion: secretVersion },
  ...more,
});
