// Resolves names without getaddrinfo(). Node.js runs at most two such lookups at a time, and cannot
// cancel them. So a hanging lookup, such as one of the backup storage, would delay all others.

import { Resolver } from "node:dns/promises";
import { isIP } from "node:net";
import { SqlError } from "../../mysql/session.ts";
import type { OpenSession } from "../context.ts";
import { familyOf, NO_ADDRESS } from "../decide/addresses.ts";
import type { HostsFile } from "../init/hosts-file.ts";

/** Returns an address of a fully qualified name. @throws if DNS has none, or does not answer */
export type QueryDns = (name: string) => Promise<string>;

const RESOLVER_OPTIONS = { timeout: 700, tries: 3 };

/** Asks the Pod's DNS servers, and ignores /etc/hosts. */
export const queryDns: QueryDns = async (name) => {
  const resolver = new Resolver(RESOLVER_OPTIONS);
  const addresses = await resolver.resolve4(name).catch((error: NodeJS.ErrnoException) =>
    error.code === "ENODATA" ? resolver.resolve6(name) : Promise.reject(error)
  );
  const [address] = addresses;
  if (address === undefined) throw new Error(`DNS has no address for ${name}`);
  return address;
};

/** Wraps `open` so that it takes the server's address from the hosts file, if that has one. */
export function resolveByHostsFile(open: OpenSession, hosts: HostsFile | undefined): OpenSession {
  if (hosts === undefined) return open;
  return async (options) => {
    const { host, port } = options.server;
    const address = isIP(host) === 0 ? hosts.lookUp(host) : undefined;
    if (address === undefined) return await open(options);
    if (address === NO_ADDRESS[familyOf(address)]) {
      throw new SqlError(`no Pod with an address is known for ${host}`, {});
    }
    return await open({ ...options, server: { host: address, port } });
  };
}
