// Pure: parses and merges kubeconfig files, and returns the entries of the current context. If
// several files define a cluster, user or context of the same name, the first file wins.
// kubeconfig.ts interprets the fields.

import { parseAllDocuments } from "yaml";
import { z } from "zod";

export type KubeconfigFile = { path: string; directory: string; text: string };

/**
 * A cluster, user or context of a kubeconfig. Relative paths in its fields are resolved against
 * `directory`.
 */
export type KubeconfigEntry<F> = { name: string; fields: F; directory: string };
export type KubeconfigClusterFields = z.infer<typeof clusterSchema>;
export type KubeconfigUserFields = z.infer<typeof userSchema>;
export type KubeconfigContextFields = z.infer<typeof contextSchema>;

const text = z.string().nullish();
const texts = z.array(z.string()).nullish();

const clusterSchema = z.looseObject({
  server: text,
  "certificate-authority": text,
  "certificate-authority-data": text,
  "insecure-skip-tls-verify": z.boolean().nullish(),
  "tls-server-name": text,
  "proxy-url": text,
  "disable-compression": z.boolean().nullish(),
  extensions: z.array(z.looseObject({ name: z.string(), extension: z.unknown() })).nullish(),
});

const execSchema = z.looseObject({
  apiVersion: text,
  command: text,
  args: texts,
  env: z.array(z.looseObject({ name: z.string(), value: z.string() })).nullish(),
  installHint: text,
  interactiveMode: text,
  provideClusterInfo: z.boolean().nullish(),
});

const userSchema = z.looseObject({
  "client-certificate": text,
  "client-certificate-data": text,
  "client-key": text,
  "client-key-data": text,
  token: text,
  tokenFile: text,
  as: text,
  "as-uid": text,
  "as-groups": texts,
  "as-user-extra": z.record(z.string(), z.array(z.string())).nullish(),
  exec: execSchema.nullish(),
});

const contextSchema = z.looseObject({ cluster: text, user: text, namespace: text });

const list = <S extends z.ZodType>(field: string, schema: S) =>
  z.array(
    z.looseObject({ name: z.string(), [field]: schema.nullish() }).transform((entry) => ({
      name: entry.name,
      fields: (entry[field] ?? {}) as z.infer<S>,
    })),
  ).nullish();

const fileSchema = z.looseObject({
  "current-context": text,
  clusters: list("cluster", clusterSchema),
  users: list("user", userSchema),
  contexts: list("context", contextSchema),
});

export type KubeconfigCurrentContext = {
  cluster: KubeconfigEntry<KubeconfigClusterFields>;
  user: KubeconfigEntry<KubeconfigUserFields> | undefined;
  namespace: string;
};

/** Returns the cluster, user and namespace of the current context. Errors name the faulty file. */
export function readCurrentContext(files: readonly KubeconfigFile[]): KubeconfigCurrentContext {
  const parsed = files.map((file) => ({ directory: file.directory, config: parseFile(file) }));
  const where = `kubeconfig ${files.map((file) => file.path).join(", ")}`;
  type Lists = {
    clusters: KubeconfigClusterFields;
    users: KubeconfigUserFields;
    contexts: KubeconfigContextFields;
  };
  const find = <K extends keyof Lists>(kind: K, name: string): KubeconfigEntry<Lists[K]> => {
    for (const { config, directory } of parsed) {
      const entry = config[kind]?.find((candidate) => candidate.name === name);
      if (entry) return { ...entry, directory } as KubeconfigEntry<Lists[K]>;
    }
    throw new Error(`${where} has no entry named "${name}" in its list of ${kind}`);
  };
  const current = parsed.map(({ config }) => config["current-context"]).find(Boolean);
  if (!current) {
    throw new Error(`${where} has no current-context; choose one with kubectl config use-context`);
  }
  const { cluster, user, namespace } = find("contexts", current).fields;
  if (!cluster) throw new Error(`context ${current} of ${where} names no cluster`);
  return {
    cluster: find("clusters", cluster),
    user: user ? find("users", user) : undefined,
    namespace: namespace || "default",
  };
}

function parseFile(file: KubeconfigFile): z.infer<typeof fileSchema> {
  let document: unknown;
  try {
    // Like kubectl: only the first document is read, and the last of duplicate keys wins.
    const [first] = parseAllDocuments(file.text, { uniqueKeys: false });
    if (first?.errors[0] !== undefined) throw first.errors[0];
    document = first?.toJS();
  } catch (cause) {
    throw new Error(`kubeconfig ${file.path} is not YAML`, { cause });
  }
  const result = fileSchema.safeParse(document ?? {});
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  throw new Error(`kubeconfig ${file.path}: ${issue?.path.join(".")}: ${issue?.message}`);
}
