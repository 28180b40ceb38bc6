/** Checks whether a node is ready and which leader it follows. */
import { lookup } from "node:dns/promises";
import { Agent as HttpAgent, request as httpRequest, type RequestOptions } from "node:http";
import { Agent as HttpsAgent, request as httpsRequest } from "node:https";
import { z } from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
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

const leadership = { leader: z.string().nullable(), term: z.int() };
/** A node may include its leader in the readiness response, which needs no credential and saves a request. */
const readyResponse = z.object({
  ready: z.boolean(),
  node_id: z.string(),
  reasons: z.array(z.string()),
  ...z.object(leadership).partial().shape,
});
const leaderResponse = z.object(leadership);

export interface NodeTls {
  /** The CA certificate (PEM) and the name in the node certificates. Without it, any certificate is accepted. */
  authority?: { certificate: string; name: string };
}

interface JsonResponse {
  status: number;
  body: unknown;
}

/** Checks nodes over keep-alive connections. */
export class NodeChecker {
  readonly #timeout: number;
  readonly #addresses = new AddressCache();
  readonly #http = new HttpAgent({ keepAlive: true });
  readonly #https: HttpsAgent;
  #isClosed = false;

  /** @param timeout for all requests of one check together, in ms */
  constructor(timeout: number, { authority: ca }: NodeTls) {
    this.#timeout = timeout;
    this.#https = new HttpsAgent({
      keepAlive: true,
      ...(ca === undefined ? { rejectUnauthorized: false } : { ca: ca.certificate, servername: ca.name }),
    });
  }

  /** Never rejects. */
  async check(node: BalancedNode, timeout: number = this.#timeout): Promise<CheckResult> {
    const signal = AbortSignal.timeout(timeout);
    try {
      // nginx gets the checked address, because one unresolvable name would make it reject the entire config.
      const address = await withTimeout(this.#addresses.get(node.host), timeout);
      const ready = await this.#getJson(node, address, "/api/v1/ready", signal);
      const parsed = readyResponse.safeParse(ready.body);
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
    this.#isClosed = true;
    this.#http.destroy();
    this.#https.destroy();
  }

  /** A node that does not reveal its leader to unauthenticated clients still counts as ready. */
  async #fetchLeadership(
    node: BalancedNode,
    address: string,
    signal: AbortSignal,
  ): Promise<{ leader: string | null | undefined; term: number }> {
    const { status, body } = await this.#getJson(node, address, "/api/v1/cluster/leader", signal);
    const parsed = leaderResponse.safeParse(body);
    return status === 200 && parsed.success ? parsed.data : { leader: undefined, term: 0 };
  }

  #getJson(node: BalancedNode, address: string, path: string, signal: AbortSignal): Promise<JsonResponse> {
    const options: RequestOptions = {
      host: address,
      port: node.port,
      path,
      headers: { host: `${node.host}:${node.port}`, accept: "application/json" },
      signal,
    };
    return new Promise((resolve, reject) => {
      const request = node.secure
        ? httpsRequest({ ...options, agent: this.#https })
        : httpRequest({ ...options, agent: this.#http });
      request.on("error", (error: NodeJS.ErrnoException) => {
        // The node had already closed this reused connection, which does not indicate a failure.
        if (!this.#isClosed && request.reusedSocket && error.code === "ECONNRESET")
          resolve(this.#getJson(node, address, path, signal));
        else reject(error);
      });
      request.on("response", (response) => {
        const chunks: Buffer[] = [];
        let size = 0;
        response.on("error", reject);
        response.on("data", (chunk: Buffer) => {
          size += chunk.length;
          if (size > maxResponseBytes) response.destroy(new Error("the response is too large"));
          else chunks.push(chunk);
        });
        response.on("end", () => {
          resolve({ status: response.statusCode ?? 0, body: parseJson(Buffer.concat(chunks).toString()) });
        });
      });
      request.end();
    });
  }
}

function failed(reason: string, refused = false): CheckResult {
  return { outcome: "failed", refused, reason };
}

export function timedOut(timeout: number): CheckResult {
  return { outcome: "failed", refused: false, timedOut: true, reason: `no response within ${timeout} ms` };
}
