// Who may connect to the members of a Cluster, and where the Services lead.

import t from "tap";
import type { NetworkPolicy, Service } from "../../../../../src/api/kinds.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { aCluster, aSnapshot, liveObjects, OPTIONS } from "../builders.ts";

const LISTED = { ipAllowlist: ["10.1.2.3", "10.2.3.4/16", "2001:db8::1"] };

const writes = (...[snapshot]: Parameters<typeof aSnapshot>) =>
  planCluster(aSnapshot(snapshot), OPTIONS).actions;

t.test("ipAllowlist is rendered as a NetworkPolicy", async (t) => {
  const [write, ...more] = writes({ cluster: aCluster(LISTED), live: liveObjects(aCluster()) });
  t.match(write, { type: "apply", object: { metadata: { name: "main-members" } } });
  t.strictSame(more, []);
  const { spec } = write?.object as NetworkPolicy;
  const members = { matchLabels: { "v1alpha1.mysql.oracle.com/cluster": "main" } };
  t.strictSame(spec, {
    podSelector: members,
    policyTypes: ["Ingress"],
    ingress: [{
      from: [
        { podSelector: members },
        { podSelector: { matchLabels: { "mysql.oracle.com/client-of": "main" } } },
        { ipBlock: { cidr: "10.1.2.3/32" } },
        { ipBlock: { cidr: "10.2.0.0/16" } },
        { ipBlock: { cidr: "2001:db8::1/128" } },
      ],
    }],
  });
});

t.test("an empty ipAllowlist admits only members and Pods labelled as clients", async (t) => {
  const [write] = writes({ cluster: aCluster({ ipAllowlist: [] }), live: liveObjects(aCluster()) });
  const { spec } = write?.object as NetworkPolicy;
  t.equal(spec?.ingress?.[0]?.from?.length, 2);
});

t.test("removing ipAllowlist deletes the NetworkPolicy", async (t) => {
  const live = liveObjects(aCluster(LISTED));
  t.strictSame(writes({ cluster: aCluster(LISTED), live }), [], "an unchanged list needs no write");
  const [write, ...more] = writes({ cluster: aCluster(), live });
  t.match(write, { type: "delete", object: { kind: "NetworkPolicy" } });
  t.strictSame(more, []);
});

t.test("a Service can preserve the client's address", async (t) => {
  const externalTrafficPolicy = "Local";
  const services = {
    primary: { type: "NodePort", externalTrafficPolicy },
    replicas: { externalTrafficPolicy },
  } as const;
  const [write, ...more] = writes({
    cluster: aCluster({ services }),
    live: liveObjects(aCluster()),
  });
  t.match((write?.object as Service).spec, services.primary);
  t.strictSame(more, [], "Kubernetes refuses it for ClusterIP");
});

t.test("allowedClients alone creates the NetworkPolicy", async (t) => {
  const peer = {
    namespaceSelector: { matchLabels: {} },
    podSelector: { matchLabels: { app: "shop" } },
  };
  const [write] = writes({
    cluster: aCluster({ allowedClients: [peer] }),
    live: liveObjects(aCluster()),
  });
  t.strictSame((write?.object as NetworkPolicy).spec?.ingress?.[0]?.from?.slice(2), [peer]);
});
