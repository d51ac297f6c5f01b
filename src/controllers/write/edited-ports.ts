// Plans the correction of a port whose number or protocol another writer has changed. Pure.
//
// Server-side apply identifies a port by its number and protocol, so it adds the desired port
// beside the edited one. The API server rejects the result, because port names must be unique.

export type JsonPatchOperation = {
  readonly op: "add" | "remove" | "replace";
  readonly path: string;
  readonly value?: unknown;
};

type Fields = Readonly<Record<string, unknown>>;

/** The fields that identify a port of a container or of a Service. */
export const PORT_KEYS = ["containerPort", "port", "protocol"] as const;

/** Returns the JSON patch after which `desired` can be applied. It is empty if no port is edited. */
export function planPortCorrections(
  desired: unknown,
  live: unknown,
  path = "",
): JsonPatchOperation[] {
  if (!isObject(desired) || !isObject(live)) return [];
  if (!Array.isArray(desired) || !Array.isArray(live)) {
    return Object.keys(desired).flatMap((key) =>
      planPortCorrections(desired[key], live[key], `${path}/${key}`)
    );
  }
  if (path.endsWith("/ports")) return correctPorts(desired, live, path);
  return live.flatMap((item: Fields, index) => {
    const wanted = desired.find(({ name }: Fields) => name !== undefined && name === item.name);
    return planPortCorrections(wanted, item, `${path}/${index}`);
  });
}

function correctPorts(
  desired: readonly Fields[],
  live: readonly Fields[],
  path: string,
): JsonPatchOperation[] {
  // The last port comes first, because a removal shifts the later indexes.
  return [...live.entries()].reverse().flatMap(([index, port]): JsonPatchOperation[] => {
    // Only a Service's sole port may lack a name, so no port can be added beside it.
    const isUnnamed = path === "/spec/ports" && port.name === undefined;
    const wanted = isUnnamed ? desired[0] : desired.find(({ name }) => name === port.name);
    if (wanted === undefined || isSamePort(wanted, port)) return [];
    const at = `${path}/${index}`;
    if (live.some((other) => isSamePort(wanted, other))) return [{ op: "remove", path: at }];
    // A correction in place keeps the node port and the order of the ports.
    return PORT_KEYS.filter((key) => wanted[key] !== port[key])
      .map((key) => ({ op: "add", path: `${at}/${key}`, value: wanted[key] }));
  });
}

function isSamePort(a: Fields, b: Fields): boolean {
  return PORT_KEYS.every((key) => a[key] === b[key]);
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}
