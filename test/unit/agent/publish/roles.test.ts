import t from "tap";
import { AGENT_REPORT_ANNOTATION, ROLE_LABEL } from "../../../../src/api/labels.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { RoleLabelPlan } from "../../../../src/agent/decide/role.ts";
import {
  RoleLabelWriter,
  type RoleLabelWriterOptions,
} from "../../../../src/agent/publish/roles.ts";
import { ApiError } from "../../../../src/kube/api-error.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";

const NEVER = new AbortController().signal;

t.test("labels are held back while the primary Service is moved, and written afterwards", async (t) => {
  const written: string[] = [];
  const labels = { [ROLE_LABEL]: "primary" };
  const get = ({ name }: { name: string }) =>
    Promise.resolve({ metadata: { name, uid: "uid-0", labels }, spec: {} });
  const patch = ({ name }: { name: string }) => Promise.resolve(void written.push(name));
  const clock = new FakeClock();
  const roles = new RoleLabelWriter({
    client: { of: () => ({ get, patch }) },
    identity: a.identity(0),
    primaryService: "main-primary",
    confirmPrimary: () => Promise.resolve(true),
    clock,
    log: silentLogger,
  } as unknown as RoleLabelWriterOptions);
  const demoted = { labels: new Map([["main-0", "secondary" as const]]) };
  roles.hold();
  roles.want(demoted, NEVER);
  await settle();
  t.strictSame(written, [], "kube-proxy must process the Service first");
  await roles.pointServiceToPrimary("main-1", "1:6", NEVER);
  t.strictSame(written, ["main-primary"]);
  roles.release();
  roles.want(demoted, NEVER);
  await settle();
  t.strictSame(written, ["main-primary", "main-0"]);
  roles.hold();
  const outside = { labels: new Map([["main-0", null]]) };
  roles.want(outside, NEVER);
  await settle();
  t.equal(written.length, 3, "a member outside the group removes its label at once");
  await clock.advance(5_000);
  roles.want(demoted, NEVER);
  await settle();
  t.equal(written.length, 4, "other labels are held for 5 s at most");
});

t.test("the primary Service is read before an election, and only written after it", async (t) => {
  const done: string[] = [];
  const leading = (pod: string, resourceVersion: string) => ({
    metadata: { namespace: "demo", name: "main-primary", resourceVersion },
    spec: { selector: { "statefulset.kubernetes.io/pod-name": pod } },
  });
  let live = leading("main-0", "7");
  const get = ({ name }: { name: string }) => {
    done.push(`get ${name}`);
    return Promise.resolve(name === "main-primary" ? live : undefined);
  };
  const patch = (
    { namespace, name }: { namespace: string; name: string },
    { body }: { body: typeof live },
  ) => {
    const { metadata: { resourceVersion }, spec: { selector } } = body;
    done.push(`patch ${namespace}/${name} of ${resourceVersion} ${Object.values(selector)}`);
    return Promise.resolve();
  };
  let isPrimary = true;
  const confirmPrimary = () => {
    done.push("look");
    return Promise.resolve(isPrimary);
  };
  const roles = new RoleLabelWriter({
    client: { of: () => ({ get, patch }) },
    identity: a.identity(1),
    primaryService: "main-primary",
    confirmPrimary,
    clock: new FakeClock(),
    log: silentLogger,
  } as unknown as RoleLabelWriterOptions);
  const want = async (plan: Omit<RoleLabelPlan, "labels">): Promise<string[]> => {
    roles.want({ labels: new Map(), ...plan }, NEVER);
    await settle();
    return done.splice(0);
  };
  const primary = { pod: "main-1", viewId: "1:7" };
  const read = "get main-primary";
  t.strictSame(await want({ mayBeElected: true }), [read]);
  t.strictSame(await want({ mayBeElected: true }), [], "once");
  t.strictSame(await want({ primary }), ["look", "patch demo/main-primary of 7 main-1"]);

  t.strictSame(await want({ mayBeElected: true }), [read]);
  t.strictSame(await want({}), [], "the primary is back");
  live = leading("main-2", "9");
  const moved = [read, "look", "patch demo/main-primary of 9 main-1"];
  t.strictSame(await want({ primary }), moved, "what was read for another election is forgotten");

  live = leading("main-1", "11");
  t.strictSame(await want({ mayBeElected: true }), [read]);
  live = leading("main-0", "12");
  const again = [read, "look", "patch demo/main-primary of 12 main-1"];
  t.strictSame(
    await want({ primary }),
    again,
    "an earlier read that names this Pod is not trusted",
  );

  isPrimary = false;
  const newer = { pod: "main-1", viewId: "1:8" };
  t.strictSame(await want({ primary: newer }), [read, "look"]);
  isPrimary = true;
  t.strictSame(
    await want({ primary: newer }),
    again,
    "a failed confirmation is retried at once",
  );
});

t.test("a replacement Pod with the same name gets no label from the old agent", async (t) => {
  for (const { uid, written } of [{ uid: "uid-0", written: 1 }, { uid: "uid-9", written: 0 }]) {
    let patches = 0;
    const get = () => Promise.resolve({ metadata: { name: "main-0", uid } });
    const patch = () => Promise.resolve(void patches++);
    const roles = new RoleLabelWriter({
      client: { of: () => ({ get, patch }) },
      identity: a.identity(0),
      primaryService: null,
      clock: new FakeClock(),
      log: silentLogger,
    } as unknown as RoleLabelWriterOptions);
    roles.want({ labels: new Map([["main-0", "secondary" as const]]) }, NEVER);
    await settle();
    t.equal(patches, written, uid);
  }
});

t.test("a label that an agent with a stale view removed is restored within 5 s", async (t) => {
  const live = {
    metadata: { name: "main-0", uid: "uid-0", labels: {} as Record<string, string | null> },
  };
  const patch = (_: unknown, { body }: { body: typeof live }) =>
    Promise.resolve(void Object.assign(live.metadata.labels, body.metadata.labels));
  const clock = new FakeClock();
  const roles = new RoleLabelWriter({
    client: { of: () => ({ get: () => Promise.resolve(live), patch }) },
    identity: a.identity(0),
    primaryService: null,
    clock,
    log: silentLogger,
  } as unknown as RoleLabelWriterOptions);
  const want = async () => {
    roles.want({ labels: new Map([["main-0", "primary" as const]]) }, NEVER);
    await settle();
    return live.metadata.labels[ROLE_LABEL];
  };
  t.equal(await want(), "primary");
  live.metadata.labels[ROLE_LABEL] = null;
  t.equal(await want(), null);
  await clock.advance(5_000);
  t.equal(await want(), "primary");
});

t.test("a new Pod gets no role while the member still runs in its predecessor", async (t) => {
  const report = (serverUuid?: string) => ({
    [AGENT_REPORT_ANNOTATION]: JSON.stringify({
      ...{ observedAt: "2026-01-01T00:00:00Z", state: "Offline", quorum: false, members: [] },
      ...{ hasData: false, mysqldRestarts: 0, serverUuid },
    }),
  });
  const cases = [
    { of: "its own server", annotations: report("uuid-1"), role: "secondary" },
    { of: "no server that is known yet", annotations: undefined, role: "secondary" },
    { of: "a server that has not answered yet", annotations: report(), role: "secondary" },
    { of: "another server", annotations: report("uuid-9"), role: null },
  ];
  for (const { annotations, of, role } of cases) {
    const live = {
      metadata: { name: "main-1", uid: "uid-1", annotations, labels: { [ROLE_LABEL]: null } },
    };
    const patch = (_: unknown, { body }: { body: typeof live }) =>
      Promise.resolve(void Object.assign(live.metadata.labels, body.metadata.labels));
    const roles = new RoleLabelWriter({
      client: { of: () => ({ get: () => Promise.resolve(live), patch }) },
      identity: a.identity(0),
      primaryService: null,
      clock: new FakeClock(),
      log: silentLogger,
    } as unknown as RoleLabelWriterOptions);
    const labels = new Map([["main-1", "secondary" as const]]);
    roles.want({ labels, servers: new Map([["main-1", "uuid-1"]]) }, NEVER);
    await settle();
    t.equal(live.metadata.labels[ROLE_LABEL], role, `the Pod has ${of}`);
  }
});

t.test("the old primary does not retry if the new primary's agent has already moved the Service", async (t) => {
  const live = {
    metadata: { name: "main-primary", resourceVersion: "7" },
    spec: { selector: { "statefulset.kubernetes.io/pod-name": "main-0" } },
  };
  let tries = 0;
  const patch = () => {
    tries++;
    live.spec.selector["statefulset.kubernetes.io/pod-name"] = "main-1";
    return Promise.reject(
      new ApiError("cannot patch", 409, {
        status: { reason: "Conflict" },
        retryAfterMs: undefined,
      }),
    );
  };
  const roles = new RoleLabelWriter({
    client: { of: () => ({ get: () => Promise.resolve(structuredClone(live)), patch }) },
    identity: a.identity(0),
    primaryService: "main-primary",
    clock: new FakeClock(),
    log: silentLogger,
  } as unknown as RoleLabelWriterOptions);
  await roles.pointServiceToPrimary("main-1", "1:6", NEVER);
  t.equal(tries, 1);
});

t.test("an early move ends the readiness override, whose selector would match no Pod", async (t) => {
  const POD = "statefulset.kubernetes.io/pod-name";
  const live = {
    metadata: { name: "main-primary", resourceVersion: "7" },
    spec: {
      publishNotReadyAddresses: true,
      selector: { [POD]: "main-0", [ROLE_LABEL]: "primary" },
    },
  };
  const specs: object[] = [];
  const patch = (_: unknown, { body }: { body: { spec: object } }) =>
    Promise.resolve(void specs.push(body.spec));
  const roles = new RoleLabelWriter({
    client: { of: () => ({ get: () => Promise.resolve(live), patch }) },
    identity: a.identity(0),
    primaryService: "main-primary",
    log: silentLogger,
  } as never);
  const { signal } = new AbortController();
  await roles.pointServiceToPrimary("main-1", "1:1", signal, { isEarly: true });
  await roles.pointServiceToPrimary("main-1", "1:1", signal);
  t.strictSame(specs, [
    { publishNotReadyAddresses: null, selector: { [ROLE_LABEL]: null, [POD]: "main-1" } },
    { selector: { [POD]: "main-1" } },
  ]);
});

t.test("keys that no agent has written are removed from the primary Service's selector", async (t) => {
  const own = { "statefulset.kubernetes.io/pod-name": "main-0" };
  const patchesFor = async (added: object) => {
    const patches: unknown[] = [];
    const service = { metadata: {}, spec: { selector: { ...own, ...added } } };
    const roles = new RoleLabelWriter({
      client: {
        of: () => ({
          get: () => service,
          patch: (_: unknown, { body }: { body: typeof service }) =>
            patches.push(body.spec.selector),
        }),
      },
      identity: a.identity(0),
      primaryService: "main-primary",
      log: silentLogger,
    } as unknown as RoleLabelWriterOptions);
    await roles.pointServiceToPrimary("main-0", "1:6", NEVER);
    return patches;
  };
  t.strictSame(await patchesFor({ x: "y" }), [{ ...own, x: null }]);
  t.strictSame(await patchesFor({ [ROLE_LABEL]: "secondary" }), [{ ...own, [ROLE_LABEL]: null }]);
  t.strictSame(await patchesFor({ [ROLE_LABEL]: "primary" }), [], "the readiness override stays");
});

function primaryWithService() {
  const selector = { "statefulset.kubernetes.io/pod-name": "main-0" };
  const state = { selector: selector as object, patches: 0, reads: 0, error: undefined as unknown };
  const service = () => ({
    metadata: { name: "main-primary" },
    spec: { selector: state.selector },
  });
  const get = () => (state.reads++, Promise.resolve(service()));
  const patch = async () => {
    if (state.error) throw state.error;
    Object.assign(state, { selector, patches: state.patches + 1 });
  };
  const clock = new FakeClock();
  const roles = new RoleLabelWriter({
    ...{
      client: { of: () => ({ get, patch }) },
      identity: a.identity(0),
      clock,
      log: silentLogger,
    },
    ...{ primaryService: "main-primary", confirmPrimary: () => Promise.resolve(true) },
  } as unknown as RoleLabelWriterOptions);
  const tick = async () => {
    await clock.advance(1_000);
    roles.want({ labels: new Map(), primary: { pod: "main-0", viewId: "1:3" } }, NEVER);
    await settle();
  };
  const edit = (selector: object, upgradeCandidate?: string) => {
    state.selector = selector;
    roles.noteService(service() as never, upgradeCandidate);
  };
  return { edit, roles, state, tick };
}

t.test("an edit of the primary Service is corrected in the next iteration", async (t) => {
  const { edit, roles, state, tick } = primaryWithService();
  await tick();
  edit(state.selector);
  await tick();
  t.match(state, { reads: 1, patches: 0 }, "a right selector causes no request");
  edit({ ...state.selector, app: "other" });
  await tick();
  t.equal(state.patches, 1);
  roles.hold();
  edit({ "statefulset.kubernetes.io/pod-name": "main-1" });
  for (let second = 0; second < 10; second++) await tick();
  t.equal(state.patches, 1, "a slow switchover's own move is no edit");
});

t.test("the primary's agent does not undo the redirect of an agent upgrade", async (t) => {
  const { edit, state, tick } = primaryWithService();
  await tick();
  edit({ "statefulset.kubernetes.io/pod-name": "main-1" }, "main-1");
  await tick();
  t.equal(state.patches, 0);
  edit({ "statefulset.kubernetes.io/pod-name": "main-2" }, "main-1");
  await tick();
  t.equal(state.patches, 1, "a move to any other Pod is corrected");
});

t.test("a refused correction of the primary Service is reported", async (t) => {
  const { edit, roles, state, tick } = primaryWithService();
  state.error = new ApiError("cannot patch", 403, {
    status: { reason: "Forbidden" },
    retryAfterMs: undefined,
  });
  edit({});
  for (let second = 0; second < 3; second++) await tick();
  t.match(roles.findings, [{ reason: "ActionFailing", message: /primary Service.*wrong member/ }]);
  state.error = undefined;
  await tick();
  t.strictSame(roles.findings, []);
});

t.test("a primary whose Service cannot be patched is unrouted, whatever the error", async (t) => {
  let error: Error | undefined = new ApiError("patch", 500, { status: { message: "webhook" } });
  const clock = new FakeClock();
  const roles = new RoleLabelWriter({
    client: {
      of: () => ({
        get: () => Promise.resolve({ metadata: { name: "main-primary" }, spec: {} }),
        patch: () => error ? Promise.reject(error) : Promise.resolve(),
      }),
    },
    identity: a.identity(0),
    primaryService: "main-primary",
    confirmPrimary: () => Promise.resolve(true),
    clock,
    log: silentLogger,
  } as unknown as RoleLabelWriterOptions);
  const attempt = async () => {
    roles.want({ labels: new Map(), primary: { pod: "main-0", viewId: "1:7" } }, NEVER);
    await settle();
    await clock.advance(1_000);
    return [roles.isUnrouted, roles.findings.length];
  };
  t.strictSame(await attempt(), [true, 0]);
  error = new Error("no answer within 5000 ms");
  t.strictSame([await attempt(), await attempt()], [[true, 0], [true, 1]]);
  error = undefined;
  t.strictSame(await attempt(), [false, 0]);
});
