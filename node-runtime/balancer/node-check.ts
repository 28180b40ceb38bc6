/** Checks whether a node is ready and which leader it follows. */
import { lookup } from "node:dns/promises";
import { leaderResponse } from "@quorumkit/schema/internal/node-api/cluster.ts";
import { readyResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import { ConnectionPool, type JsonResponse, requestJson } from "@quorumkit/schema/internal/node-api/transport.ts";
import { formatUrl } from "../etcd/plan.ts";
import { withTimeout } from "../common/phases.ts";
import { describeError } from "../config/file.ts";
import type { BalancedNode } from "./config.ts";
import type { CheckResult } from "./routing.ts";

type Lookup = (host: string) => Promise<{ address: string }>;

/**
 * Caches DNS results and refreshes them in the background. A lookup for a vanished name (a stopped container) can take
 * seconds and blocks one of the few threads that all lookups share. So each name has at most one pending lookup, and callers
 * do not wait if an address is cached.
 */
export class AddressCache {
  readonly #lookup: Lookup;
  readonly #cache = new Map<string, string>();
  readonly #pending = new Map<string, Promise<string>>();

  constructor(find: Lookup = lookup) {
    this.#lookup = find;
  }

  /** Returns the latest address. Rejects if the name has never been resolved. */
  get(host: string): Promise<string> {
    const resolving = this.#pending.get(host) ?? this.#resolve(host);
    const cached = this.#cache.get(host);
    if (cached === undefined) return resolving;
    // Keep the cached address if the lookup fails. The health check determines whether the node is up.
    resolving.catch(() => undefined);
    return Promise.resolve(cached);
  }

  #resolve(host: string): Promise<string> {
    const resolving = this.#lookup(host)
      .then(({ address }) => {
        this.#cache.set(host, address);
        return address;
      })
      .finally(() => {
        this.#pending.delete(host);
      });
    this.#pending.set(host, resolving);
    return resolving;
  }
}

const maxResponseBytes = 64 * 1024;

/** Nothing listens at the address, or the name does not exist, so waiting will not help. */
const definitiveErrors: ReadonlySet<unknown> = new Set(["ECONNREFUSED", "ENOTFOUND"]);

/** A node may include its leader in the readiness response, which needs no credential and saves a request. */
const readiness = readyResponse
  .pick({ ready: true, node_id: true, reasons: true, leader: true, term: true })
  .partial({ leader: true, term: true });
const leadership = leaderResponse.pick({ leader: true, term: true });

export interface NodeTls {
  /** The CA certificate (PEM) and the name in the node certificates. Without it, any certificate is accepted. */
  ca?: { certificate: string; name: string };
}

/** Checks nodes over keep-alive connections. */
export class NodeChecker {
  readonly #timeout: number;
  readonly #addresses = new AddressCache();
  readonly #pool: ConnectionPool;

  /** @param timeout for all requests of one check together, in ms */
  constructor(timeout: number, { ca }: NodeTls) {
    this.#timeout = timeout;
    const tls = ca === undefined ? { rejectUnauthorized: false } : { ca: ca.certificate, servername: ca.name };
    this.#pool = new ConnectionPool(tls);
  }

  /** Never rejects. */
  async check(node: BalancedNode, timeout: number = this.#timeout): Promise<CheckResult> {
    const signal = AbortSignal.timeout(timeout);
    try {
      // nginx gets the checked address, because one unresolvable name would make it reject the entire config.
      const address = await withTimeout(this.#addresses.get(node.host), timeout);
      const ready = await this.#getJson(node, address, "/api/v1/ready", signal);
      const parsed = readiness.safeParse(ready.body);
      if (!parsed.success) return failed(`invalid readiness response: status ${ready.status}`);
      if (parsed.data.node_id !== node.id)
        return failed(`a different node (${parsed.data.node_id}) responds at this address`);
      if (ready.status !== 200 || !parsed.data.ready) {
        return { outcome: "not-ready", address, reason: parsed.data.reasons.join("; ") };
      }
      const { leader, term } = parsed.data;
      if (leader !== undefined && term !== undefined) return { outcome: "ready", address, leader, term };
      return { outcome: "ready", address, ...(await this.#fetchLeadership(node, address, signal)) };
    } catch (error) {
      if (signal.aborted) return timedOut(timeout);
      return failed(describeError(error), definitiveErrors.has((error as NodeJS.ErrnoException).code));
    }
  }

  close(): void {
    this.#pool.close();
  }

  /** A node that does not reveal its leader to unauthenticated clients still counts as ready. */
  async #fetchLeadership(
    node: BalancedNode,
    address: string,
    signal: AbortSignal,
  ): Promise<{ leader: string | null | undefined; term: number }> {
    const { status, body } = await this.#getJson(node, address, "/api/v1/cluster/leader", signal);
    const parsed = leadership.safeParse(body);
    return status === 200 && parsed.success ? parsed.data : { leader: undefined, term: 0 };
  }

  #getJson(node: BalancedNode, address: string, path: string, signal: AbortSignal): Promise<JsonResponse> {
    const host = `${node.host}:${node.port}`;
    const request = { path, hostname: address, headers: { host }, signal, maxResponseBytes, retryIfStale: true };
    return requestJson(formatUrl(node.secure ? "https" : "http", node.host, node.port), {
      ...request,
      pool: this.#pool,
    });
  }
}

function failed(reason: string, refused = false): CheckResult {
  return { outcome: "failed", refused, reason };
}

export function timedOut(timeout: number): CheckResult {
  return { outcome: "failed", refused: false, timedOut: true, reason: `no response within ${timeout} ms` };
}
