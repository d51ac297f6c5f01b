// The file that mysqld and the agent see as /etc/hosts. It begins with the kubelet's own entries,
// and the agent appends the members' addresses. Group Replication resolves names in its only
// communication thread, so one slow DNS query can make the members expel each other.
//
// The containers mount the file's inode, so it cannot be replaced by a rename. The agent's lines have
// a fixed width instead, and one write() replaces them all. The file is never truncated.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";

/** IP addresses by host name. */
export type Addresses = ReadonlyMap<string, string>;

export type HostsContent = {
  /** The text above the agent's lines. */
  readonly base: string;
  /** The agent's entries. */
  readonly entries: Addresses;
};

const SEPARATOR = "\n# The agent maintains the lines below.\n";
/** Enough for any IPv6 address. */
const ADDRESS_WIDTH = 46;

export function parseHosts(text: string): HostsContent {
  const [base = "", own = ""] = text.split(SEPARATOR);
  // Running Pods up to 0.6.0: such an agent turns its entries into comments when it stops.
  return { base, entries: parseAddresses(own.replace(/^#/gm, "")) };
}

/** Returns the first address of each name, as the C library does. */
export function parseAddresses(text: string): Addresses {
  const addresses = new Map<string, string>();
  for (const line of text.split("\n")) {
    const [address = "", ...names] = line.replace(/#.*/, "").trim().toLowerCase().split(/\s+/);
    if (isIP(address) === 0) continue;
    for (const name of names) if (!addresses.has(name)) addresses.set(name, address);
  }
  return addresses;
}

export function renderHosts({ base, entries }: HostsContent): string {
  const lines = [...entries].map(([name, address]) => `${address.padEnd(ADDRESS_WIDTH)} ${name}\n`);
  return base + SEPARATOR + lines.join("");
}

/** All access is synchronous, because the file is in memory. */
export class HostsFile {
  readonly #path: string;

  private constructor(path: string) {
    this.#path = path;
  }

  /** Undefined if the user mounts their own /etc/hosts. */
  static openIfMounted(path: string): HostsFile | undefined {
    return existsSync(path) ? new HostsFile(path) : undefined;
  }

  read(): HostsContent {
    return parseHosts(readFileSync(this.#path, "utf8"));
  }

  /** The address that mysqld and MySQL Shell get for this name; undefined if they would ask DNS. */
  lookUp(name: string): string | undefined {
    return parseAddresses(readFileSync(this.#path, "utf8")).get(name.toLowerCase());
  }

  write(entries: Addresses): void {
    const before = readFileSync(this.#path, "utf8");
    const { base } = parseHosts(before);
    const text = renderHosts({ base, entries }).padEnd(before.length, "\n");
    if (text === before) return;
    writeFileSync(this.#path, text, { flag: "r+" }); // "w" would truncate the file
  }
}
