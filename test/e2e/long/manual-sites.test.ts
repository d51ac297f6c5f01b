// The commands of deploy/docs/disaster-recovery.md. Each site is a namespace with a single-member
// Cluster, and a stopped Cluster stands for a lost site. sites.test.ts has two Kubernetes clusters.

import t from "tap";
import { planFor } from "../approval.ts";
import { type Database, sql } from "../database.ts";
import { patchSpec } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { everyMemberHas, waitForReplica } from "../replica/standby.ts";
import { openTerminal } from "./manual-terminal.ts";

const TIMEOUT_MS = 1_800_000;
const STANDBY = /Role: +Standby\nSource: [^]*?\nState: +Following/;
const ACTIVE = /Role: +Active/;

t.setTimeout(TIMEOUT_MS);
t.test("set up, switch and lose a site", { timeout: TIMEOUT_MS }, async (t) => {
  const east = { namespace: await restrictedNamespace(t, "manual-east"), name: "main" };
  const west = { namespace: await restrictedNamespace(t, "manual-west"), name: "main" };
  const type = await openTerminal(t, east.namespace);
  await type(`
    current() { kubectl config view --minify -o jsonpath="{.contexts[0].context.$1}"; }
    for site in east west; do
      kubectl config set-context $site --namespace=manual-$site \\
        --cluster="$(current cluster)" --user="$(current user)"
    done`);
  const hosts = "EAST_HOST=main-primary.manual-east.svc WEST_HOST=main-primary.manual-west.svc";
  const follow = (section: string, adapt = (script: string) => script): Promise<string> =>
    type(`${hosts}\n${adapt(scriptOf(section))}`);
  const rows: string[] = [];
  const replicatesRow = async (from: Database, to: Database): Promise<void> => {
    rows.push(String(rows.length + 1));
    await sql(from, "main-0", `INSERT INTO shop.t VALUES (${rows.length})`);
    const title = `${to.namespace} has all ${rows.length} rows, and is read-only`;
    await everyMemberHas(t, to, { query: "SELECT id FROM shop.t WHERE @@read_only", rows, title });
  };

  const scaleDown = (script: string): string =>
    script.replaceAll("members: 3", "members: 1").replace(
      /type: LoadBalancer.*\]/g,
      "type: ClusterIP",
    );
  t.match(await follow("deploy/docs/disaster-recovery.md#set-up-two-sites", scaleDown), STANDBY);
  await sql(east, "main-0", "CREATE DATABASE shop");
  await sql(east, "main-0", "CREATE TABLE shop.t (id INT PRIMARY KEY)");
  await replicatesRow(east, west);

  const switchSites = async (adapt?: (script: string) => string): Promise<void> => {
    t.match(
      await follow("deploy/docs/disaster-recovery.md#request-the-switchover", adapt),
      /Cut-over: +The peer has not passed on the right to write[^:]*To\s+take\s+writes\s+anyway/,
    );
    t.match(await follow("deploy/docs/disaster-recovery.md#demote-the-active-site", adapt), ACTIVE);
  };
  await switchSites();
  await replicatesRow(west, east);
  await switchSites((script) =>
    script.replace(/\b(east|west)\b/g, (site) => site === "east" ? "west" : "east")
  );
  await replicatesRow(east, west);

  await patchSpec(east, { stopped: true });
  await type("kubectl wait pod/main-0 --for=delete --timeout=5m");
  await waitForReplica(west, { role: "Standby", state: "SourceUnreachable" });
  t.match(
    await follow("deploy/docs/disaster-recovery.md#request-the-promotion"),
    /approval: Promote\n +Cost: [^]*\n +Last applied transaction: .*\n +Committed at the source: /,
  );
  const { hash } = await planFor(west, { reason: "CutoverPending" });
  const withHash = (script: string): string => script.replace("HASH", hash);
  t.match(await follow("deploy/docs/disaster-recovery.md#approve-the-promotion", withHash), ACTIVE);

  await patchSpec(east, { stopped: false });
  await waitForReplica(east, { role: "Standby", enabled: false });
  t.match(await follow("deploy/docs/disaster-recovery.md#bring-the-old-site-back"), STANDBY);
  await replicatesRow(west, east);
});
