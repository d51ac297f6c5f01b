// Shows that every permission is needed. Removes each verb of each role in turn, and replays the
// requests that the role's holder sent in the earlier tests: the API server must deny one that it
// allows with the complete role. The test starts its own API server, which enforces owner reference
// permissions as OpenShift's does.

import t from "tap";
import { crdDefinitions } from "../../src/api/definition.ts";
import { ApiError, isForbidden } from "../../src/kube/api-error.ts";
import type { KubeRequest } from "../../src/kube/request.ts";
import { LIMIT, World } from "../integration/operator-world.ts";
import { VOLUME_SNAPSHOTS } from "../integration/snapshot-crd.ts";
import { rightsOf, type Rule, rulesFor, rulesOf } from "../unit/deploy/rbac-rules.ts";
import {
  type Audited,
  dryRequest,
  NAMESPACE,
  oneOfEach,
  orphanOf,
  readAudited,
  replaysOf,
} from "./audit-log.ts";
import { OPERATOR_ACCOUNT, OPERATOR_NAMESPACE } from "./operator.ts";
import { SERVICE_MONITORS } from "./service-monitors.ts";
import { waitFor } from "./wait.ts";

t.setTimeout(600_000);
const RBAC = "rbac.authorization.k8s.io";
const LIMIT_MS = 90_000;

const world = await World.start(t, {
  controllers: false,
  flags: [
    "--enable-admission-plugins=OwnerReferencesPermissionEnforcement",
    "--disable-admission-plugins=ServiceAccount", // it refuses Pods where no controller makes accounts
  ],
});
const { client } = world;

const create = (path: string, object: object) =>
  client.raw(
    { ...dryRequest("create", path, path), query: {}, body: JSON.stringify(object) },
    LIMIT,
  );

let users = 0;

/** The name of a new user who has exactly these rights. */
async function userWith(rights: readonly string[]): Promise<string> {
  const name = `user-${++users}`;
  const rules = rights.map((right) => {
    const [, group, resource, verb] = /^([^/]*)\/(.*) (.*)$/.exec(right) ?? [];
    return { apiGroups: [group], resources: [resource], verbs: [verb] };
  });
  await create(`/apis/${RBAC}/v1/clusterroles`, { metadata: { name }, rules });
  await create(`/apis/${RBAC}/v1/clusterrolebindings`, {
    metadata: { name },
    roleRef: { apiGroup: RBAC, kind: "ClusterRole", name },
    subjects: [{ kind: "User", name }],
  });
  return name;
}

async function isRefused(user: string, request: KubeRequest): Promise<boolean> {
  const sent = { ...request, headers: { ...request.headers, "impersonate-user": user } };
  const stop = new AbortController();
  try {
    await (request.query.watch ? client.openStream(sent, stop.signal) : client.raw(sent, LIMIT));
    return false;
  } catch (error) {
    if (error instanceof ApiError) return isForbidden(error);
    throw error;
  } finally {
    stop.abort();
  }
}

async function firstRefused(user: string, requests: readonly KubeRequest[]) {
  for (const request of requests) if (await isRefused(user, request)) return request.what;
  return undefined;
}

/** By right, a request that is refused without it; none is with all of them. */
async function takeEachAway(rules: readonly Rule[], requests: readonly KubeRequest[]) {
  const rights = [...rightsOf(rules)];
  const lacking = new Map<string, string>();
  for (const right of rights) {
    lacking.set(right, await userWith(rights.filter((other) => other !== right)));
  }
  // Made last: once the server knows this one's rights, it knows those of the others.
  const whole = await userWith(rights);
  await waitFor("the complete role allows every request", LIMIT_MS, async () => {
    return await firstRefused(whole, requests) ?? true;
  });
  const refused = new Map<string, string | undefined>();
  for (const [right, user] of lacking) {
    const isNear = ({ path }: KubeRequest) => Number(path.includes(`/${right.split(/[/ ]/)[1]}`));
    refused.set(
      right,
      await firstRefused(user, requests.toSorted((a, b) => isNear(b) - isNear(a))),
    );
  }
  return refused;
}

/** What kubectl sends for people who look at our objects, or change them. */
function requestsOfPeople(): KubeRequest[] {
  const below = `/apis/mysql.oracle.com/v1alpha1/namespaces/${NAMESPACE}`;
  const scale = `${below}/mysqlclusters/main/scale`;
  return [
    ...crdDefinitions.map(({ type }) => type.plural).flatMap((of) => [
      dryRequest("list", `${below}/${of}`, `kubectl get ${of}`),
      dryRequest("watch", `${below}/${of}`, `kubectl get ${of} --watch`),
      dryRequest("get", `${below}/${of}/main`, `kubectl get ${of} main`),
      dryRequest("get", `${below}/${of}/main/status`, `kubectl get ${of} --subresource=status`),
      dryRequest("create", `${below}/${of}`, "kubectl create"),
      dryRequest("update", `${below}/${of}/main`, "kubectl replace"),
      dryRequest("patch", `${below}/${of}/main`, "kubectl apply"),
      dryRequest("delete", `${below}/${of}/main`, "kubectl delete"),
    ]),
    dryRequest(
      "get",
      `/apis/snapshot.storage.k8s.io/v1/namespaces/${NAMESPACE}/volumesnapshots/main`,
      "kubectl mysql undo",
    ),
    dryRequest(
      "get",
      `/apis/snapshot.storage.k8s.io/v1/namespaces/${NAMESPACE}/volumesnapshots/a`,
      "kubectl mysql undo",
    ),
    dryRequest("patch", scale, "kubectl scale"),
    dryRequest("get", scale, "kubectl scale --current-replicas"),
    dryRequest("update", scale, "kubectl scale --current-replicas"),
  ];
}

/** True for a request on a resource that only features use, or for an object of an optional kind. */
function isForFeature({ objectRef, requestObject }: Audited): boolean {
  const { resource = "", subresource } = objectRef ?? {};
  // The body of a patch may have no metadata.
  const owners = requestObject?.metadata?.ownerReferences ?? [];
  return /^(jobs$|volumesnapshots$|mysql(?!clusters))/.test(resource) || subresource === "log" ||
    owners.some(({ kind }) => kind !== "Cluster");
}

const audited = readAudited();
const sentBy = (who: RegExp) => audited.filter(({ user }) => who.test(user.username));
const ofOperator = sentBy(new RegExp(`^${OPERATOR_ACCOUNT}$`));
const atHome = ofOperator.filter(({ requestURI }) =>
  requestURI.includes(`/namespaces/${OPERATOR_NAMESPACE}/`)
);
const ofAgents = oneOfEach(sentBy(/^system:serviceaccount:.*-agent$/)).flatMap(replaysOf);
const everywhere = oneOfEach(ofOperator).flatMap(replaysOf);
const agentRules = ofOperator.flatMap(({ requestObject }) => requestObject?.rules ?? []);
const owners = rulesOf("deploy/openshift/owners.yaml");

const ROLES: Record<string, [readonly Rule[], readonly KubeRequest[]]> = {
  "agents": [agentRules, ofAgents],
  "users": [rulesOf("deploy/operator/rbac-users.yaml"), requestsOfPeople()],
  "the operator in its own namespace": [
    rulesOf("deploy/namespaced/leader.yaml"),
    oneOfEach(atHome).flatMap(replaysOf),
  ],
  "the operator": [[...rulesOf("deploy/everywhere/rbac.yaml"), ...owners], everywhere],
};

await world.namespace(NAMESPACE);
for (const crd of [SERVICE_MONITORS, VOLUME_SNAPSHOTS]) {
  await create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd);
}
// One of each kind, in the order in which the operator made them.
const orphans = new Map(oneOfEach(ofOperator).flatMap(orphanOf).map((one) => [one.path, one]));
for (const [path, request] of orphans) {
  await waitFor(path, LIMIT_MS, () => client.raw(request, LIMIT).then(() => true));
}

for (const [holder, [rules, requests]] of Object.entries(ROLES)) {
  t.test(`every permission of ${holder} is needed`, async (t) => {
    t.ok(rules.length > 0, "there are rules");
    for (const [right, refused] of await takeEachAway(rules, requests)) {
      t.ok(refused, `without ${right} this is refused: ${refused ?? "nothing"}`);
      t.notMatch(right, /\*/, "it is no wildcard");
    }
  });
}

// contract/chart shows that the core installation has these rules.
t.test("every permission of the core is needed without the features' requests", async (t) => {
  const core = rulesFor([]);
  const requests = oneOfEach(ofOperator.filter((one) => !isForFeature(one))).flatMap(replaysOf);
  const refused = await takeEachAway([...core, ...owners], requests);
  for (const right of rightsOf(core)) {
    t.ok(
      refused.get(right),
      `without ${right} this is refused: ${refused.get(right) ?? "nothing"}`,
    );
  }
});

t.test("an unused permission is detected", async (t) => {
  const spare = { apiGroups: [""], resources: ["pods"], verbs: ["delete"] };
  const found = await takeEachAway([...agentRules, spare], ofAgents);
  t.strictSame([...found.keys()].filter((right) => !found.get(right)), ["/pods delete"]);
});
