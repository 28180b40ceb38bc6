/** Decides whether one item of an allowlist includes everything that another one allows. Pure. */
import { BlockList, isIPv6 } from "node:net";

export type Covers = (outer: string, inner: string) => boolean;

export const isSame: Covers = (outer, inner) => outer === inner;

export const coversPrefix: Covers = (outer, inner) => inner.startsWith(outer);

/** `*` matches any characters, and so also a `*` of the inner pattern. A regular expression would backtrack. */
export const coversPattern: Covers = (outer, inner) => {
  const [first = "", ...parts] = outer.split("*");
  const last = parts.pop();
  if (last === undefined) return inner === first;
  let position = first.length;
  for (const part of parts) {
    const found = inner.indexOf(part, position);
    if (found === -1) return false;
    position = found + part.length;
  }
  return inner.startsWith(first) && inner.slice(position).endsWith(last);
};

/** Compares networks in CIDR notation. Addresses and host names cover only themselves. */
export const coversNetwork: Covers = (outer, inner) => {
  const [address = "", bits] = outer.split("/");
  if (bits === undefined) return outer === inner;
  const [innerAddress = "", innerBits = "128"] = inner.split("/");
  const family = isIPv6(address) ? "ipv6" : "ipv4";
  const network = new BlockList();
  network.addSubnet(address, Number(bits), family);
  return Number(innerBits) >= Number(bits) && network.check(innerAddress, family);
};

/** Returns the items of `inner` that no item of `outer` covers. */
export function listUncovered(outer: readonly string[], inner: readonly string[], covers: Covers): string[] {
  const exact = new Set(outer);
  return inner.filter((item) => !exact.has(item) && !outer.some((each) => covers(each, item)));
}
