// What operator and agents have asked the API server of the local cluster for, by its audit log: one request of each sort, made
// fit to be sent to an empty server.

import { readFileSync } from "node:fs";
import { auditLog } from "../../fixtures/kubernetes/control-plane.ts";
import { readPaths } from "../../fixtures/kubernetes/paths.ts";
import type { Role } from "../../src/api/kinds.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import type { KubeRequest } from "../../src/kube/request.ts";

export type Audited = {
  readonly verb: keyof typeof METHODS;
  readonly requestURI: string;
  readonly requestReceivedTimestamp: string;
  readonly user: { readonly username: string };
  readonly objectRef?: { readonly resource: string; readonly subresource?: string };
  readonly requestObject?: KubeObject & Partial<Pick<Role, "rules">> & { roleRef?: object };
  readonly responseStatus?: { readonly code: number; readonly message?: string };
};

/** Where the requests are sent again. */
export const NAMESPACE = "rights";
const ORPHAN = "orphan";
const [MADE, FORBIDDEN] = [201, 403];
const METHODS = {
  get: "GET",
  list: "GET",
  watch: "GET",
  create: "POST",
  update: "PUT",
  patch: "PATCH",
  delete: "DELETE",
} as const;

export function readAuditLog(): Audited[] {
  return readFileSync(auditLog(readPaths()), "utf8").split("\n").slice(0, -1)
    .map((line) => JSON.parse(line) as Audited);
}

export const wasForbidden = ({ responseStatus }: Audited): boolean =>
  responseStatus?.code === FORBIDDEN;

export const readAudited = (): Audited[] =>
  readAuditLog().filter((one) => one.objectRef && !wasForbidden(one));

const madeBy = ({ requestObject, responseStatus }: Audited) =>
  responseStatus?.code === MADE ? requestObject : undefined;

/** The first of each sort. Admission looks at who owns a new object, and at what a Role grants. */
export function oneOfEach(all: readonly Audited[]): Audited[] {
  const sorts = Map.groupBy(all, (one) => {
    const { resource, subresource } = one.objectRef ?? {};
    const made = madeBy(one);
    const owner = made && (made.metadata.ownerReferences?.[0]?.kind ?? "nobody");
    return [one.verb, resource, subresource, owner, made?.rules?.length].join();
  });
  return [...sorts.values()].flatMap((sort) => sort.slice(0, 1));
}

/** A request that changes nothing. The server asks for the right before it reads a body. */
export function dryRequest(verb: Audited["verb"], path: string, what: string): KubeRequest {
  const method = METHODS[verb];
  const query: Record<string, string> = verb === "watch" ? { watch: "1" } : {};
  if (method === "GET") return { what, method, path, query, headers: {} };
  const headers = { "content-type": `application/${verb === "patch" ? "merge-patch+" : ""}json` };
  return { what, method, path, query: { dryRun: "All" }, headers, body: '{"dryRun":["All"]}' };
}

const pathOf = ({ requestURI }: Audited): string =>
  requestURI.replace(/\?.*/, "").replace(/\/namespaces\/[^/]+/, `/namespaces/${NAMESPACE}`);

const folderOf = (one: Audited): string =>
  one.verb === "create" ? pathOf(one) : pathOf(one).replace(/\/[^/]+$/, "");

function applyOf(one: Audited, metadata: KubeObject["metadata"]): KubeRequest {
  const made = madeBy(one);
  const roleRef = made?.roleRef && { ...made.roleRef, name: ORPHAN };
  return {
    ...{ method: "PATCH", path: `${folderOf(one)}/${metadata.name}` },
    query: { fieldManager: "test" },
    headers: { "content-type": "application/apply-patch+yaml" },
    body: JSON.stringify({ ...made, metadata, roleRef }),
  };
}

/** If the request made an object: one that makes the like without an owner, as a restore of its namespace does. */
export const orphanOf = (one: Audited): KubeRequest[] =>
  madeBy(one) ? [applyOf(one, { name: ORPHAN })] : [];

/** The request itself, and what its sender does in its place under other circumstances. */
export function replaysOf(one: Audited): KubeRequest[] {
  const what = `${one.verb} ${one.requestURI.replace(/\?.*/, "")}`;
  const plain = dryRequest(one.verb, pathOf(one), what);
  if (one.verb === "watch") {
    return [plain, dryRequest("list", plain.path, `${what}, where lists are not streamed`)];
  }
  const made = madeBy(one);
  if (made === undefined) return [plain];
  const apply = applyOf(one, { ...made.metadata, name: "made", namespace: NAMESPACE });
  const makes = one.verb === "create"
    ? { ...plain, body: apply.body ?? "" }
    : { ...apply, what, query: { ...apply.query, ...plain.query } };
  const owner = { apiVersion: "mysql.oracle.com/v1alpha1", kind: "Cluster", name: "a", uid: "1" };
  const adopts = {
    ...dryRequest("patch", `${folderOf(one)}/${ORPHAN}`, `giving a ${made.kind} an owner`),
    body: JSON.stringify({ metadata: { ownerReferences: [owner] } }),
  };
  // Of the kinds that it only creates, the operator adopts volume claims and no other.
  const isAdopted = one.verb === "patch" || made.kind === "PersistentVolumeClaim";
  return isAdopted ? [makes, adopts] : [makes];
}
