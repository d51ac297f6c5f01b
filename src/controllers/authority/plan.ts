// Pure: the next step of replacing a Cluster's certificate authority. Its Secret holds the state:
//
//   step      ca.crt     ca.key   further key
//   none      old        old
//   prepare   old, new   old      next.key
//   switch    new, old   new      previous.key
//   none      new        new
//
// Agents issue from the first certificate, and connection Secrets get all of ca.crt. Without the
// annotation, the second certificate is removed, which finishes a switch or cancels a preparation.

import type { ClusterStatus } from "../../api/cluster/status.ts";
import { REPLACE_CA_ANNOTATION } from "../../api/labels.ts";
import { shortHash } from "../../base/hash.ts";
import { type Authority, splitCertificates } from "../../pki/certificates.ts";
import type { SecretTexts } from "../secret-data.ts";

export type ReplacementFacts = {
  /** The annotation's value. */
  readonly request: string | undefined;
  readonly isPaused: boolean;
  /** Empty if the Cluster has no generated CA. */
  readonly secret: SecretTexts;
  /** The name of that Secret, if it exists and the Cluster does not own it. */
  readonly unowned?: string | undefined;
  /** By name, the hash of the ca.crt that each member and each User has. */
  readonly members: ReadonlyMap<string, string | undefined>;
  readonly users: ReadonlyMap<string, string | undefined>;
  /** Set if the Cluster has Users, but their feature is off: the cause and the remedy. */
  readonly whyUsersUnmanaged?: string | undefined;
};

export type ReplacementPlan = {
  readonly status: ClusterStatus["caReplacement"];
  /** The keys to change in the Secret. */
  readonly change?: SecretTexts;
};

const MAX_NAMES = 5;
const COMPLETE = {
  none: undefined,
  prepare: {
    phase: "Prepared",
    message: "The connection Secrets have both CAs. Restart the applications, give ca.crt to " +
      `all other clients, and then set ${REPLACE_CA_ANNOTATION}=switch`,
  },
  switch: {
    phase: "Switched",
    message: "All members use the new CA. To withdraw the old one, remove the annotation " +
      REPLACE_CA_ANNOTATION,
  },
} as const;

export const waitingBecause = (cause: string): ReplacementPlan => ({
  status: { phase: "Waiting", message: `The replacement of the CA waits, because ${cause}` },
});

export function planReplacement(
  facts: ReplacementFacts,
  generate: () => Authority,
): ReplacementPlan {
  const { isPaused, request = "none", secret } = facts;
  if (facts.unowned !== undefined && request !== "none") {
    return waitingBecause(
      `the Cluster does not own Secret ${facts.unowned}, as after a namespace restore, so the ` +
        "operator may not change it. Add the owner reference that the Cluster's StatefulSet has",
    );
  }
  const bundle = secret["ca.crt"];
  if (bundle === undefined) {
    return request === "none"
      ? { status: undefined }
      : waitingBecause(`the Cluster has no generated CA. Remove ${REPLACE_CA_ANNOTATION}`);
  }
  const step = secret["next.key"] ? "prepare" : secret["previous.key"] ? "switch" : "none";
  if (!Object.hasOwn(COMPLETE, request) || step === "none" && request === "switch") {
    return waitingBecause(`${REPLACE_CA_ANNOTATION} must first be "prepare", and then "switch"`);
  }
  // Finishing or cancelling keeps the issuing CA, which the connection Secrets already have.
  if (facts.whyUsersUnmanaged !== undefined && request !== "none") {
    return waitingBecause(`the connection Secrets cannot be updated. ${facts.whyUsersUnmanaged}`);
  }
  const awaitHolders = (kind: "members" | "users"): ReplacementPlan | undefined => {
    const names = [...facts[kind]].filter(([, hash]) => hash !== shortHash(bundle)).map(([name]) =>
      name
    ).sort();
    if (names.length === 0) return undefined;
    return waitingBecause(
      `these ${kind} lack the current ca.crt: ${names.slice(0, MAX_NAMES).join(", ")}. ` +
        "If this lasts for more than a few minutes, see their status",
    );
  };
  const [members, users] = [awaitHolders("members"), awaitHolders("users")];
  if (request === step) return members ?? users ?? { status: COMPLETE[step] };
  if (isPaused) return waitingBecause("spec.paused is set");
  // A CA may issue once all clients can trust it, and may be withdrawn once no member uses it.
  const obstacle = request === "switch" ? members ?? users : request === "none" && members;
  return obstacle ||
    { ...waitingBecause("ca.crt is being changed"), change: planChange(request, secret, generate) };
}

function planChange(request: string, secret: SecretTexts, generate: () => Authority): SecretTexts {
  const [issuer = "", other = ""] = splitCertificates(secret["ca.crt"] ?? "");
  const otherKey = secret["next.key"] ?? secret["previous.key"];
  const withoutKeys = { "next.key": undefined, "previous.key": undefined };
  if (request === "none") return { ...withoutKeys, "ca.crt": issuer };
  if (otherKey === undefined) {
    const { certificate, key } = generate();
    return { "ca.crt": issuer + certificate, "next.key": key.reveal() };
  }
  const spare = request === "switch" ? "previous.key" : "next.key";
  return {
    ...withoutKeys,
    "ca.crt": other + issuer,
    "ca.key": otherKey,
    [spare]: secret["ca.key"],
  };
}
