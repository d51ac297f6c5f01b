// Reads the Kubernetes objects that the agent needs for Databases and Users: the ConfigMap that lists
// them, their passwords, and their init scripts. The Role NAME-applications names each of these.

import { isUtf8 } from "node:buffer";
import {
  type ApplicationProblem,
  APPLICATIONS_KEY,
  parseWantedApplications,
  type WantedApplications,
  type WantedUser,
} from "../../../api/agent/applications.ts";
import { configMapText } from "../../../api/config-map-text.ts";
import { configMaps, secrets } from "../../../api/kinds.ts";
import { applicationsName, PASSWORD_KEY } from "../../../api/names.ts";
import { passwordFromSecret, Secret } from "../../../base/secret.ts";
import { isForbidden } from "../../../kube/api-error.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { ResourceType } from "../../../kube/resource.ts";
import { MAX_PASSWORD_BYTES } from "../../../mysql/accounts/password-hash.ts";
import type { ContextFields } from "../../context.ts";

const REQUEST_TIMEOUT_MS = 10_000;

/** A problem of one Database or User. It does not affect the others. */
export class EntryError extends Error {
  override readonly name = "EntryError";
  readonly problem: ApplicationProblem;

  constructor(reason: ApplicationProblem["reason"], message: string) {
    super(message);
    this.problem = { reason, message };
  }
}

export class ApplicationReferences {
  readonly #options: ContextFields<"client" | "identity">;
  #lastRead: WantedApplications | undefined;

  constructor(options: ContextFields<"client" | "identity">) {
    this.#options = options;
  }

  /** @throws unless the ConfigMap is complete and belongs to this Cluster */
  async readWanted(clusterUid: string): Promise<WantedApplications> {
    const name = applicationsName(this.#options.identity.clusterName);
    const found = await this.#get(configMaps, name);
    const wanted = parseWantedApplications(found?.data?.[APPLICATIONS_KEY], this.#lastRead);
    this.#lastRead = wanted;
    if (wanted?.clusterUid === clusterUid) return wanted;
    throw new Error(`the ConfigMap ${name} is missing or invalid`);
  }

  /** @throws EntryError */
  async readPassword({ secret }: WantedUser): Promise<{ password: Secret; newline?: boolean }> {
    const found = secret && await this.#get(secrets, secret.name);
    // The operator has checked the owner and the labels of this version only.
    const isChecked = found?.metadata.uid === secret?.uid &&
      found?.metadata.resourceVersion === secret?.resourceVersion;
    if (!found || !isChecked) throw new EntryError("Pending", "The password's Secret has changed");
    const bytes = Buffer.from(found.data?.[PASSWORD_KEY] ?? "", "base64");
    const password = passwordFromSecret(bytes.toString());
    const length = Buffer.byteLength(password);
    if (length > 0 && length <= MAX_PASSWORD_BYTES && !/[\0\ufffd]|^\ufeff/.test(password)) {
      return { password: new Secret(password), newline: length < bytes.length };
    }
    throw new EntryError(
      "ReferenceMissing",
      `The Secret needs the key ${PASSWORD_KEY} with 1 to ${MAX_PASSWORD_BYTES} bytes of UTF-8 ` +
        "text, without a byte order mark",
    );
  }

  /** @throws EntryError */
  async readScript({ configMap, key }: NonNullable<WantedUser["initSql"]>): Promise<string> {
    const found = await this.#get(configMaps, configMap);
    const text = configMapText(found ?? {}, key);
    if (text === undefined) {
      const message = `spec.initSql needs a ConfigMap ${configMap} with the key ${key}`;
      throw new EntryError("ReferenceMissing", message);
    }
    // UTF-16 without a byte order mark can be valid UTF-8, but it has zero bytes.
    if (!isUtf8(Buffer.from(found?.binaryData?.[key] ?? "", "base64")) || text.includes("\0")) {
      const message = `The key ${key} of the ConfigMap ${configMap} is not UTF-8: save it as UTF-8`;
      throw new EntryError("ReferenceMissing", message);
    }
    return text;
  }

  async #get<T extends KubeObject>(type: ResourceType<T>, name: string): Promise<T | undefined> {
    const { client, identity: { namespace } } = this.#options;
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    return await client.of(type).get({ namespace, name }, signal).catch((error: unknown) => {
      // A change of the Role can reach the API server's authorizer after the ConfigMap has changed.
      if (!isForbidden(error)) throw error;
      throw new EntryError("Pending", `The agent may not read the ${type.kind} ${name} yet`);
    });
  }
}
