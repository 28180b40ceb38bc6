/**
 * DNS rebinding protection for a node on loopback. Any website can point its own name at 127.0.0.1 and then read responses
 * through a local browser. Only the Host header reveals this.
 */
import { hostname } from "node:os";
import type { NodeConfig } from "@quorumkit/schema";
import { isLoopbackAddress, listensOnLoopback } from "./networks.ts";

export class HostAllowlist {
  readonly #names: ReadonlySet<string>;
  /** Caches the last allowed header, because nearly all clients send the same one. */
  #lastAllowed: string | undefined;

  /** @param names allowed in addition to the standard localhost names */
  constructor(names: readonly string[]) {
    this.#names = new Set(names.map(normalizeHost));
  }

  /** @param header `Host`, with or without a port. HTTP/1.0 clients send none; browsers always do. */
  has(header: string | undefined): boolean {
    if (header === undefined || header === this.#lastAllowed || header === "") return true;
    const name = normalizeHost(header.replace(/:\d*$/, ""));
    if (!isLocalhostName(name) && !this.#names.has(name)) return false;
    this.#lastAllowed = header;
    return true;
  }

  /** Returns whether the origin is local. App origins (`app://…`) are allowed because they are not websites. */
  hasOrigin(origin: string): boolean {
    const host = /^https?:\/\/(.+)$/i.exec(origin)?.[1];
    return host === undefined ? origin !== "null" : this.has(host);
  }

  formatRejection(header: string | undefined): string {
    const name = (header ?? "").slice(0, 100);
    return `the node accepts only this host's own names in the Host header, and ${name} is not one of them; add it to api.allowed_hosts`;
  }
}

/** Matches names that always resolve to the local host, including `127.1`. No website can own them. */
function isLocalhostName(name: string): boolean {
  return (
    name === "localhost" ||
    name.endsWith(".localhost") ||
    isLoopbackAddress(name) ||
    /^(?:127(?:\.\d+){1,2}|0(?:\.0){0,3}|::)$/.test(name)
  );
}

/** `[::1]` -> `::1`, `LocalHost.` -> `localhost` */
function normalizeHost(host: string): string {
  return host
    .replace(/^\[|\]$/g, "")
    .replace(/\.$/, "")
    .toLowerCase();
}

/**
 * Creates the allowlist for an unauthenticated listener if it is on loopback or `api.allowed_hosts` is set. Otherwise
 * returns undefined, because other hosts can reach the listener anyway.
 */
export function createHostAllowlist(
  { node, api, monitoring }: NodeConfig,
  bindHost: string,
): HostAllowlist | undefined {
  if (!listensOnLoopback(bindHost) && api.allowedHosts.length === 0) return undefined;
  const named = [node.id, node.address, api.host, monitoring.metricsHost, ...api.allowedHosts];
  return new HostAllowlist([...localHostNames, ...named.filter((name) => name !== undefined)]);
}

/** The host's own name and the name that its containers use for it. No website can own these either. */
const localHostNames = [hostname(), "host.docker.internal"];
