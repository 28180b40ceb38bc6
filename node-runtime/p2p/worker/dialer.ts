/** Keeps this node connected: dials every known peer, and redials with exponential backoff after a failure. */
import type { PeerId } from "@libp2p/interface";
import { peerIdFromString } from "@libp2p/peer-id";
import { multiaddr, type Multiaddr } from "@multiformats/multiaddr";
import { ExponentialBackoff, type IBackoff } from "cockatiel";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { TargetReport, TargetSource } from "../protocol.ts";
import type { PeerContext } from "./context.ts";

/** Limits for discovered peers, as opposed to configured ones: their number, and the failures until one is dropped. */
const discoveredLimit = 64;
const discoveredAttempts = 3;

type DialTarget = Pick<TargetReport, "addresses" | "nodeId" | "peerId">;

interface DialEntry extends TargetReport {
  backoff: IBackoff<unknown>;
  timer: NodeJS.Timeout | undefined;
}

export class Dialer {
  readonly #context: PeerContext;
  readonly #backoff: ExponentialBackoff<unknown>;
  readonly #entries = new Map<string, DialEntry>();
  #stopped = false;

  constructor(context: PeerContext) {
    this.#context = context;
    const { redialFirst, redialLongest } = context.settings.timings;
    this.#backoff = new ExponentialBackoff({ initialDelay: redialFirst, maxDelay: redialLongest });
    context.host.addEventListener("peer:disconnect", ({ detail }) => {
      this.#disconnected(detail);
    });
  }

  /** Replaces the targets of one source. Unchanged targets keep their state. */
  setTargets(source: TargetSource, targets: readonly DialTarget[]): void {
    const wanted = new Map(targets.map((target) => [getTargetKey(source, target), target]));
    for (const [key, entry] of this.#entries) {
      if (entry.source === source && !wanted.has(key)) this.#remove(key, entry);
    }
    for (const [key, target] of wanted) this.#add(key, source, target);
  }

  addDiscovered(target: DialTarget & { peerId: string }): void {
    const found = [...this.#entries.values()].filter(({ source }) => source === "discovery");
    const known = [...this.#entries.values()].some(({ peerId }) => peerId === target.peerId);
    if (
      known ||
      target.addresses.length === 0 ||
      found.length >= discoveredLimit ||
      !this.#context.trust.admits(target.peerId)
    )
      return;
    this.#add(getTargetKey("discovery", target), "discovery", target);
  }

  /** Retries all waiting targets immediately, because more peers may be admitted now. */
  retryNow(): void {
    for (const [key, entry] of this.#entries) if (entry.state === "waiting") this.#schedule(key, entry, 0);
  }

  report(): TargetReport[] {
    return Array.from(this.#entries.values(), ({ backoff: _backoff, timer: _timer, ...target }) => ({
      ...target,
      nodeId: target.nodeId ?? (target.peerId === null ? null : this.#context.trust.getNodeId(target.peerId)),
    }));
  }

  stop(): void {
    this.#stopped = true;
    for (const entry of this.#entries.values()) clearTimeout(entry.timer);
  }

  #add(key: string, source: TargetSource, target: DialTarget): void {
    if (this.#entries.has(key)) return;
    const entry: DialEntry = {
      ...target,
      source,
      state: "waiting",
      attempts: 0,
      lastError: null,
      nextAttemptAt: null,
      backoff: this.#backoff.next(),
      timer: undefined,
    };
    this.#entries.set(key, entry);
    this.#schedule(key, entry, 0);
  }

  #remove(key: string, entry: DialEntry): void {
    clearTimeout(entry.timer);
    this.#entries.delete(key);
  }

  #schedule(key: string, entry: DialEntry, milliseconds: number): void {
    if (this.#stopped || this.#entries.get(key) !== entry) return;
    clearTimeout(entry.timer);
    entry.state = "waiting";
    entry.nextAttemptAt = Date.now() + milliseconds;
    entry.timer = setTimeout(() => {
      void this.#attempt(key, entry);
    }, milliseconds);
  }

  async #attempt(key: string, entry: DialEntry): Promise<void> {
    entry.nextAttemptAt = null;
    const peerId = this.#resolvePeerId(entry);
    if (peerId === this.#context.host.peerId.toString()) {
      entry.state = "self";
      return;
    }
    if (peerId !== null && this.#isConnected(peerId)) {
      this.#connected(entry, peerId);
      return;
    }
    entry.state = "connecting";
    entry.attempts += 1;
    try {
      if (peerId !== null && !this.#context.trust.admits(peerId))
        throw new Error(`${peerId} is not a node of the cluster`);
      const connection = await this.#context.host.dial(toDialAddress(entry.addresses, peerId), {
        signal: AbortSignal.timeout(this.#context.settings.timings.dial),
      });
      const reached = connection.remotePeer.toString();
      this.#connected(entry, reached);
      await this.#context.trust.whenTrusted(reached);
      // Reset the backoff only now, so that a peer that accepts and then disconnects is not dialled in a tight loop.
      entry.backoff = this.#backoff.next();
    } catch (error) {
      this.#failed(key, entry, getErrorMessage(error));
    }
  }

  #failed(key: string, entry: DialEntry, reason: string): void {
    this.#context.counter.add("dialFailures", 1);
    entry.lastError = reason;
    if (reason.includes("Can not dial self")) {
      entry.state = "self";
      return;
    }
    if (entry.source === "discovery" && entry.attempts >= discoveredAttempts) {
      this.#remove(key, entry);
      return;
    }
    // If the disconnect was handled first, a retry is already scheduled.
    if (entry.state !== "waiting") this.#scheduleRetry(key, entry);
  }

  #scheduleRetry(key: string, entry: DialEntry): void {
    this.#schedule(key, entry, entry.backoff.duration);
    entry.backoff = entry.backoff.next(undefined);
  }

  #connected(entry: DialEntry, peerId: string): void {
    entry.peerId = peerId;
    entry.state = "connected";
    entry.lastError = null;
  }

  #disconnected(peer: PeerId): void {
    const peerId = peer.toString();
    for (const [key, entry] of this.#entries) {
      if (entry.peerId !== peerId || entry.state !== "connected") continue;
      this.#scheduleRetry(key, entry);
    }
  }

  /** A target without a peer ID may be a node whose peer ID is known from another source. */
  #resolvePeerId({ peerId, nodeId }: DialEntry): string | null {
    if (peerId !== null) return peerId;
    const known = nodeId === null ? [] : this.#context.trust.getPeerIds(nodeId);
    return known.find((candidate) => this.#isConnected(candidate)) ?? null;
  }

  #isConnected(peerId: string): boolean {
    return this.#context.host.getConnections(peerIdFromString(peerId)).length > 0;
  }
}

function getTargetKey(source: TargetSource, { addresses, peerId, nodeId }: DialTarget): string {
  return JSON.stringify([source, nodeId, peerId, ...addresses]);
}

export function parsePeerId(address: string): string | null {
  return /\/p2p\/([^/]+)$/.exec(address)?.[1] ?? null;
}

/** With a peer ID, the dial fails if a different peer responds. Without addresses, the DHT is queried. */
function toDialAddress(addresses: readonly string[], peerId: string | null): Multiaddr[] | PeerId {
  if (addresses.length === 0 && peerId !== null) return peerIdFromString(peerId);
  return addresses.map((address) =>
    multiaddr(peerId === null || parsePeerId(address) !== null ? address : `${address}/p2p/${peerId}`),
  );
}
