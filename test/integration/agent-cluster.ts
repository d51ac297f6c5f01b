// Creates a Cluster whose instances run without Pods (agent-instance.ts), and waits for its states.

import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { AGENT_REPORT_ANNOTATION, ROLE_LABEL } from "../../src/api/labels.ts";
import { silentLogger } from "../../src/base/log.ts";
import { pods, services } from "../../src/api/kinds.ts";
import { leases } from "../../src/kube/resource.ts";
import { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, type World } from "./operator-world.ts";

export const FORM_MS = 120_000;
export const HEAL_MS = 90_000;

export type Member = {
  pod: string;
  state: string;
  /** The Pod's label, which the primary's agent may write before the member's own agent reports. */
  role: string | undefined;
  reportedRole: string | undefined;
  /** Shows in a timeout's message what an Offline member's agent is doing. */
  action: object | undefined;
};

export async function startInstances(
  t: { teardown(run: () => Promise<void>): void },
  world: World,
  place: {
    namespace: string;
    members: number;
    port: number;
    spec?: object;
    /** Called for each instance before it starts. */
    prepare?: (instance: Instance, ordinal: number) => Promise<void>;
  },
): Promise<Instance[]> {
  const { members, namespace, port } = place;
  await world.namespace(namespace);
  await world.create(namespace, { members, ...place.spec });
  await waitFor("the operator has made the Pods", 60_000, async () => {
    const found = await world.list(pods, namespace);
    const lease = await world.list(leases, namespace);
    return (found.length === members && lease.length === 1) || `${found.length} Pods`;
  });
  const instances: Instance[] = [];
  t.teardown(async () => {
    await Promise.all(instances.map((instance) => instance.destroy()));
  });
  for (let ordinal = 0; ordinal < members; ordinal++) {
    instances.push(await Instance.make(world, { namespace, ordinal, port }));
  }
  await Promise.all(instances.map(async (instance, ordinal) => {
    await place.prepare?.(instance, ordinal);
    await instance.initialise(silentLogger);
    await instance.startAgent();
    instance.startServer();
  }));
  return instances;
}

export async function membersOf(world: World, namespace: string): Promise<Member[]> {
  const found = await world.list(pods, namespace);
  // The operator's preflight Pod has no ordinal.
  return found.filter(({ metadata }) => /-\d$/.test(metadata.name)).map((pod) => {
    const report = parseInstanceReport(pod.metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
    const waiting = report?.waiting === undefined
      ? ""
      : ` ${report.waiting.reason}: ${report.waiting.message}`;
    return {
      pod: pod.metadata.name,
      state: `${report?.state}${report?.readOnly ? " read-only" : ""}${waiting}`,
      role: pod.metadata.labels?.[ROLE_LABEL],
      reportedRole: report?.role,
      action: report?.action,
    };
  }).toSorted((a, b) => a.pod < b.pod ? -1 : 1);
}

export async function untilHealthy(
  world: World,
  namespace: string,
  limitMs: number,
): Promise<string> {
  let primary = "";
  await waitFor(
    "every member is ONLINE with its role, and the Service follows",
    limitMs,
    async () => {
      const members = await membersOf(world, namespace);
      const service = await world.client.of(services).get(
        { namespace, name: "main-primary" },
        LIMIT,
      );
      primary = service?.spec.selector?.["statefulset.kubernetes.io/pod-name"] ?? "";
      const right = members.every(({ pod, reportedRole, role, state }) =>
        state === "Online" && reportedRole === role &&
        role === (pod === primary ? "primary" : "secondary")
      );
      return (right && primary !== "") || JSON.stringify({ members, primary });
    },
  );
  return primary;
}

/** Every instance is ONLINE in a group that was started after `before`. */
export async function untilRestarted(
  world: World,
  place: { namespace: string; instances: readonly Instance[]; before: string },
  limitMs = HEAL_MS,
): Promise<void> {
  const { before, instances, namespace } = place;
  await waitFor("the group was started again", limitMs, async () => {
    const starts = await Promise.all(instances.map(groupStart));
    const again = starts.every((start) => start !== "" && start !== before);
    return again || JSON.stringify({ starts, members: await membersOf(world, namespace) });
  });
  await untilHealthy(world, namespace, HEAL_MS);
}

/** Waits until no agent reports an action: MySQL Shell still works when all members are ONLINE. */
export async function untilIdle(world: World, namespace: string): Promise<void> {
  await waitFor("no agent acts", HEAL_MS, async () => {
    const actions = (await world.list(pods, namespace)).flatMap(({ metadata }) =>
      parseInstanceReport(metadata.annotations?.[AGENT_REPORT_ANNOTATION])?.action ?? []
    );
    return actions.length === 0 || JSON.stringify(actions);
  });
}

/** Waits until a primary accepts writes. It has its role a moment earlier. */
export async function untilWritable(instance: Instance): Promise<void> {
  await waitFor(`${instance.pod} takes writes`, HEAL_MS, async () => {
    const [row] = await instance.sql("SELECT @@super_read_only readOnly");
    return row?.readOnly === 0 || "read-only";
  });
}

/** Waits until a member admits clients. It is ONLINE before it has applied its backlog. */
export async function untilReady(instance: Instance): Promise<void> {
  await waitFor(
    `${instance.pod} admits clients`,
    HEAL_MS,
    async () => (await fetch(await instance.url("/ready"))).ok || "not ready",
  );
}

/** Waits until each member has applied what `source` has executed by now. */
export async function untilApplied(source: Instance, members: readonly Instance[]): Promise<void> {
  const [executed] = await source.sql("SELECT @@global.gtid_executed gtids");
  for (const member of members) {
    await waitFor(`${member.pod} has caught up with ${source.pod}`, HEAL_MS, async () => {
      const [row] = await member.sql(
        `SELECT GTID_SUBTRACT('${executed?.gtids}', @@global.gtid_executed) missing,
                GTID_SUBSET('${executed?.gtids}', @@global.gtid_executed) applied`,
      );
      return row?.applied === 1 || `it lacks ${row?.missing}`;
    });
  }
}

/**
 * The first answer of a member that has just left its group. Its agent turns offline_mode on, which
 * also ends a login of root that is in progress (contract/mysql-offline), so a read may get no answer.
 */
export async function firstAnswer<T>(read: () => Promise<T>): Promise<T> {
  let answer: T | undefined;
  await waitFor("the fenced member answers", HEAL_MS, async () => {
    answer = await read();
    return true;
  });
  return answer as T;
}

/** How many members an instance sees ONLINE. */
export async function onlineIn(instance: Instance): Promise<number> {
  const [row] = await instance.sql(
    "SELECT COUNT(*) n FROM performance_schema.replication_group_members WHERE MEMBER_STATE = 'ONLINE'",
  );
  return Number(row?.n);
}

/** When the group that an instance is in was started, by its view; empty outside a group. */
export async function groupStart(instance: Instance): Promise<string> {
  const [row] = await instance.sql(
    "SELECT VIEW_ID view FROM performance_schema.replication_group_member_stats WHERE MEMBER_ID = @@server_uuid",
  ).catch(() => []); // it is on its way up
  return String(row?.view ?? "").split(":")[0] ?? "";
}

/** Of the table app.t. */
export async function rowsOf(instance: Instance): Promise<Set<number>> {
  const rows = await instance.sql("SELECT id FROM app.t");
  return new Set(rows.map(({ id }) => Number(id)));
}

/** What its agent has begun to do, from this line of its log on. */
export const actionsSince = ({ lines }: Instance, since: number): unknown[] =>
  lines.slice(since).filter(({ msg }) => msg === "instance action begins")
    .map(({ action }) => action);

/** Appends numbered rows to the member that the primary Service leads to, as long as it is ready. */
export function startWriter(world: World, namespace: string, instances: readonly Instance[]) {
  const acknowledged: number[] = [];
  let stopped = false;
  const primary = async (): Promise<Instance | undefined> => {
    const service = await world.client.of(services).get({ namespace, name: "main-primary" }, LIMIT);
    const pod = service?.spec.selector?.["statefulset.kubernetes.io/pod-name"];
    const found = instances.find((instance) => instance.pod === pod);
    return found && (await fetch(await found.url("/ready"))).ok ? found : undefined;
  };
  const write = async (): Promise<void> => {
    for (let id = 1; !stopped; id++) {
      const written = await primary().then((one) => one?.sql(`INSERT INTO app.t VALUES (${id})`))
        .catch(() => undefined);
      if (written !== undefined) acknowledged.push(id);
    }
  };
  const ended = write();
  const stop = async (): Promise<number[]> => {
    stopped = true;
    await ended;
    return acknowledged;
  };
  return { acknowledged, stop };
}
