// The error of a Job that finds no member to work with.

import t from "tap";
import { describeMemberFailures } from "../../../src/backup/group.ts";
import { SqlError } from "../../../src/mysql/session.ts";

/** The members from `first` on, with the error that mysql2 passes on from a failed lookup. */
function unresolved(first: number, code: string) {
  return Array.from({ length: 9 - first }, (_, index) => {
    const host = `main-${first + index}`;
    const message = `getaddrinfo ${code} ${host}`;
    const cause = Object.assign(new Error(message), { code, syscall: "getaddrinfo" });
    return { host, cause: new SqlError(message, { cause }) };
  });
}

t.test("names that do not resolve are not listed as members", async (t) => {
  const denied = { host: "main-0", cause: new SqlError("Access denied", { errno: 1045 }) };
  t.equal(describeMemberFailures([denied, ...unresolved(1, "ENOTFOUND")]), "main-0: Access denied");
  t.equal(
    describeMemberFailures([
      { host: "main-0", cause: "not ONLINE" },
      ...unresolved(1, "EAI_AGAIN"),
    ]),
    "main-0: not ONLINE; DNS lookups of further names failed (EAI_AGAIN)",
  );
  t.equal(
    describeMemberFailures(unresolved(0, "ENOTFOUND")),
    "No member's name resolves (ENOTFOUND): check that the Cluster's Pods run, and that DNS works",
  );
});
