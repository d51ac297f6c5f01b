// Converts IP addresses and CIDR blocks to the canonical form that Kubernetes 1.36 and later
// require.

/**
 * Normalises an address or block: 10.1.2.3 becomes 10.1.2.3/32, and 10.1.2.3/16 becomes
 * 10.1.0.0/16. Invalid text is returned unchanged, for the API server to reject.
 */
export function toCidrBlock(text: string): string {
  const [address = "", prefix] = text.split("/");
  const isV6 = address.includes(":");
  const groups = isV6 ? parseV6(address) : parseV4(address);
  const width = isV6 ? 16 : 8;
  if (groups === undefined) return text;
  const length = prefix === undefined ? groups.length * width : Number(prefix);
  if (!(length <= groups.length * width)) return text;
  const masked = groups.map((group, index) => {
    const dropped = Math.min(width, Math.max(0, (index + 1) * width - length));
    return group >> dropped << dropped;
  });
  if (!isV6) return `${masked.join(".")}/${length}`;
  // Kubernetes refuses IPv4-mapped IPv6 addresses (::ffff:10.1.2.3), so convert them to IPv4.
  const [high = 0, low = 0] = masked.slice(6);
  if (masked.slice(0, 6).join() === "0,0,0,0,0,65535") {
    return `${[high >> 8, high & 255, low >> 8, low & 255].join(".")}/${length - 96}`;
  }
  return `${compress(masked.map((group) => group.toString(16)).join(":"))}/${length}`;
}

/** The 4 or 16 bytes of an IP address, or undefined for any other text. */
export function parseAddressBytes(text: string): number[] | undefined {
  return parseV4(text) ?? parseV6(text)?.flatMap((group) => [group >> 8, group & 255]);
}

function parseV4(address: string): number[] | undefined {
  const groups = address.split(".").map(Number);
  const isValid = /^\d+(\.\d+){3}$/.test(address) && groups.every((group) => group < 256);
  return isValid ? groups : undefined;
}

function parseV6(address: string): number[] | undefined {
  const short = compress(address);
  if (short === undefined) return undefined;
  const [head = [], tail = []] = short.split("::").map((part) =>
    part === "" ? [] : part.split(":").map((group) => parseInt(group, 16))
  );
  return [...head, ...Array<number>(8 - head.length - tail.length).fill(0), ...tail];
}

/** Uses the URL parser to get the shortest, all-hexadecimal form of an IPv6 address. */
function compress(address: string): string | undefined {
  return URL.parse(`http://[${address}]/`)?.hostname.slice(1, -1);
}
