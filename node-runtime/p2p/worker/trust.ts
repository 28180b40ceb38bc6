/** Peer authorization, based on the membership or, until that is known, on the join token. */
import type { GossipSubComponents } from "@libp2p/gossipsub";
import type { Connection, Stream, StreamHandler, Topology } from "@libp2p/interface";
import type { Member } from "../protocol.ts";

export class Trust {
  readonly #hasToken: boolean;
  #allowed: ReadonlySet<string>;
  #members: readonly Member[] | undefined;
  #byPeer = new Map<string, string>();
  /** Node IDs of the peers that have proven the join token on a connection that is still open. */
  readonly #proven = new Map<string, string>();
  readonly #waiting = new Map<string, PromiseWithResolvers<undefined>>();

  constructor(initial: { allowed: readonly string[]; members: readonly Member[] | undefined; hasToken: boolean }) {
    this.#hasToken = initial.hasToken;
    this.#allowed = new Set(initial.allowed);
    if (initial.members !== undefined) this.setMembers(initial.members);
  }

  /** Ignores an empty list, because a cluster contains at least this node. */
  setMembers(members: readonly Member[]): void {
    if (members.length === 0) return;
    this.#members = members;
    this.#byPeer = new Map(members.map(({ peerId, nodeId }) => [peerId, nodeId]));
    this.#settle();
  }

  setAllowed(peers: readonly string[]): void {
    this.#allowed = new Set(peers);
    this.#settle();
  }

  /** Whether a connection with the peer may be opened. */
  admits(peerId: string): boolean {
    if (this.#allowed.has(peerId)) return true;
    return this.#members === undefined ? this.#hasToken : this.#byPeer.has(peerId);
  }

  /** Whether the peer may use the cluster's protocols. */
  trusts(peerId: string): boolean {
    if (this.#allowed.has(peerId) || this.#byPeer.has(peerId)) return true;
    return this.#members === undefined && this.#proven.has(peerId);
  }

  markProven(peerId: string, nodeId: string): void {
    this.#proven.set(peerId, nodeId);
    this.#settle();
  }

  /** Called when the peer's last connection closes or its proof fails. */
  forget(peerId: string, reason = "the connection was closed"): void {
    this.#proven.delete(peerId);
    this.#waiting.get(peerId)?.reject(new Error(reason));
    this.#waiting.delete(peerId);
  }

  /** Resolves once the peer is trusted. Rejects if `forget` is called first. */
  async whenTrusted(peerId: string): Promise<void> {
    if (this.trusts(peerId)) return;
    const waiting = this.#waiting.get(peerId) ?? Promise.withResolvers<undefined>();
    this.#waiting.set(peerId, waiting);
    await waiting.promise;
  }

  getNodeId(peerId: string): string | null {
    return this.#byPeer.get(peerId) ?? this.#proven.get(peerId) ?? null;
  }

  /** Returns a node's peer IDs according to the membership, or else to the peers' proven claims. */
  getPeerIds(nodeId: string): string[] {
    const claims = [...this.#byPeer, ...(this.#members === undefined ? this.#proven : [])];
    return claims.filter(([, claimed]) => claimed === nodeId).map(([peerId]) => peerId);
  }

  #settle(): void {
    for (const [peerId, waiting] of [...this.#waiting]) {
      if (!this.trusts(peerId)) continue;
      this.#waiting.delete(peerId);
      waiting.resolve(undefined);
    }
  }
}

// Hides untrusted peers and their streams from libp2p's own services (gossipsub, the DHT). Middleware would be the natural
// place, but libp2p 3.3 appends each inbound handler to the middleware list, so from the second stream on, handlers run
// twice and also for outbound streams.

type Registrar = GossipSubComponents["registrar"];

/** Wraps a service factory so that the service sees only trusted peers. */
export function forTrusted<Components extends { registrar: Registrar }, Service>(
  trust: Trust,
  create: (components: Components) => Service,
): (components: Components) => Service {
  return (components) => {
    const registrar = trustedRegistrar(components.registrar, trust);
    return create(
      new Proxy(components, {
        get: (target, name): unknown => (name === "registrar" ? registrar : Reflect.get(target, name)),
      }),
    );
  };
}

/** Delays a handler until the peer is trusted, and aborts the stream if it never is. */
export function handlerForTrusted(trust: Trust, handler: StreamHandler): StreamHandler {
  return async (stream: Stream, connection: Connection): Promise<void> => {
    try {
      await trust.whenTrusted(connection.remotePeer.toString());
    } catch (error) {
      stream.abort(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    await handler(stream, connection);
  };
}

function trustedRegistrar(registrar: Registrar, trust: Trust): Registrar {
  const replaced: Pick<Registrar, "handle" | "register"> = {
    handle: (protocol, handler, options) => registrar.handle(protocol, handlerForTrusted(trust, handler), options),
    register: (protocol, topology) => registrar.register(protocol, trustedTopology(topology, trust)),
  };
  return new Proxy(registrar, {
    get: (target, name): unknown => {
      if (name === "handle" || name === "register") return replaced[name];
      const value: unknown = Reflect.get(target, name);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
}

function trustedTopology(topology: Topology, trust: Trust): Topology {
  return {
    ...topology,
    onConnect: (peer, connection) => {
      void (async () => {
        await trust.whenTrusted(peer.toString());
        if (connection.status === "open") await topology.onConnect?.(peer, connection);
        // The peer disconnected or failed its proof, so the service is never notified.
      })().catch(() => undefined);
    },
  };
}
