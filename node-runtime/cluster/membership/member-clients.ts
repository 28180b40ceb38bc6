/** Per-member etcd clients, opened on demand and closed when idle. */
import { ApiProblem } from "../../http/problem.ts";
import { EtcdClient, type EtcdTls } from "../../store/etcd/client.ts";
import type { EtcdAdmin } from "./etcd-admin.ts";
import { getMemberName, type Member } from "./members.ts";

interface MemberClientsOptions {
  /** @see createClientOpener */
  open: (clientUrls: readonly string[]) => EtcdAdmin;
  /** Default one minute. */
  idleMilliseconds?: number;
}

/** Returns a factory that opens clients with the current certificates. */
export function createClientOpener(
  tls: () => EtcdTls | undefined,
  timeoutMilliseconds: number,
): (clientUrls: readonly string[]) => EtcdClient {
  return (endpoints) => {
    const certificates = tls();
    return new EtcdClient({
      endpoints,
      timeoutMilliseconds,
      ...(certificates === undefined ? {} : { tls: certificates }),
    });
  };
}

interface CachedClient {
  client: EtcdAdmin;
  uses: number;
  idle: NodeJS.Timeout | undefined;
}

export class MemberClients {
  readonly #options: MemberClientsOptions;
  readonly #cache = new Map<string, CachedClient>();
  #closed = false;

  constructor(options: MemberClientsOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#cache.size;
  }

  /**
   * Runs `work` against one specific member.
   * @throws ApiProblem `peer-unreachable` if the member has not started and so has no address
   */
  async use<Result>(member: Member, work: (client: EtcdAdmin) => Promise<Result>): Promise<Result> {
    if (this.#closed) throw new ApiProblem("not-ready", "the node is stopping");
    if (member.clientUrls.length === 0) {
      throw new ApiProblem("peer-unreachable", `${getMemberName(member)} has not started yet: it has no client URL`);
    }
    const name = member.clientUrls.join(" ");
    const cached = this.#cache.get(name) ?? { client: this.#options.open(member.clientUrls), uses: 0, idle: undefined };
    this.#cache.set(name, cached);
    clearTimeout(cached.idle);
    cached.uses += 1;
    try {
      return await work(cached.client);
    } finally {
      cached.uses -= 1;
      if (cached.uses === 0) this.#closeLater(name, cached);
    }
  }

  /** Call after a certificate change. New calls use new connections, and in-flight calls keep theirs. */
  renew(): void {
    for (const [name, cached] of this.#cache) {
      this.#cache.delete(name);
      clearTimeout(cached.idle);
      if (cached.uses === 0) cached.client.close();
    }
  }

  /** In-flight calls fail. */
  close(): void {
    this.#closed = true;
    for (const { client, idle } of this.#cache.values()) {
      clearTimeout(idle);
      client.close();
    }
    this.#cache.clear();
  }

  #closeLater(name: string, cached: CachedClient): void {
    if (this.#cache.get(name) !== cached) {
      cached.client.close();
      return;
    }
    cached.idle = setTimeout(() => {
      this.#cache.delete(name);
      cached.client.close();
    }, this.#options.idleMilliseconds ?? 60_000);
    cached.idle.unref();
  }
}
