// Gets access tokens for the Pod's workload identity on Azure and on Google Cloud.

import { readFile } from "node:fs/promises";
import { z } from "zod";
import type { Clock } from "../base/clock.ts";
import { parseJson } from "../base/json.ts";
import { Secret } from "../base/secret.ts";
import { StoreError } from "./object-store.ts";
import { isTransientS3Error } from "./s3-answer.ts";
import {
  cacheUntilExpiry,
  callService,
  CredentialsUnavailableError,
  type S3CredentialsOptions,
  type TemporaryCredentials,
} from "./s3-keys.ts";

type TokenOptions = Pick<S3CredentialsOptions, "clock" | "env" | "proxy">;

const tokenSchema = z.object({
  access_token: z.string().regex(/^\S+$/),
  expires_in: z.coerce.number(),
});

export function createGoogleTokenProvider({ clock, env }: TokenOptions): () => Promise<Secret> {
  const host = env["GCE_METADATA_HOST"] ?? "metadata.google.internal";
  const url = `http://${host}/computeMetadata/v1/instance/service-accounts/default/token`;
  return cacheUntilExpiry(
    () => fetchToken(url, { headers: { "metadata-flavor": "Google" } }, clock),
    clock,
  );
}

/** @throws StoreError unless Azure's webhook has configured the Pod */
export function createAzureTokenProvider(
  { clock, env, proxy }: TokenOptions,
): (refused?: Secret) => Promise<Secret> {
  const {
    AZURE_AUTHORITY_HOST: host,
    AZURE_CLIENT_ID: client,
    AZURE_FEDERATED_TOKEN_FILE: file,
    AZURE_TENANT_ID: tenant,
  } = env;
  if (!host || !client || !file || !tenant) {
    throw new StoreError(
      "no Azure credentials: set credentialsSecret, or give the Pod the label " +
        "azure.workload.identity/use and its ServiceAccount the annotation azure.workload.identity/client-id",
    );
  }
  return cacheUntilExpiry(async () => {
    const form = new URLSearchParams({
      grant_type: "client_credentials",
      client_id: client,
      scope: "https://storage.azure.com/.default",
      client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
      client_assertion: (await readFile(file, "utf8")).trim(),
    });
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    return await fetchToken(`${host.replace(/\/$/, "")}/${tenant}/oauth2/v2.0/token`, {
      method: "POST",
      headers,
      body: String(form),
      proxy,
    }, clock);
  }, clock);
}

async function fetchToken(
  url: string,
  request: Parameters<typeof callService>[2],
  clock: Clock,
): Promise<TemporaryCredentials<Secret>> {
  const what = "a token for the workload identity";
  const { status, text } = await callService(what, url, request);
  const token = tokenSchema.safeParse(parseJson(text)).data;
  if (token !== undefined) {
    return {
      keys: new Secret(token.access_token),
      expiresAt: clock.now() + token.expires_in * 1000,
    };
  }
  // Never quote a 200 response, which may contain a token.
  const seen = `cannot get ${what}: ${status} ${
    status === 200 ? "without a token" : text.replace(/\s+/g, " ").slice(0, 300)
  }`;
  if (status === 200 || isTransientS3Error(status, "")) throw new CredentialsUnavailableError(seen);
  throw new StoreError(`${seen}; check that the cloud identity trusts this ServiceAccount`);
}
