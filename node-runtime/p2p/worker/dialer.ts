/** Keeps this node connected: dials every known peer, and redials with exponential backoff after a failure. */
import type { Libp2p, PeerId } from "@libp2p/interface";
import { peerIdFromString } from "@libp2p/peer-id";
import { multiaddr, type Multiaddr } from "@multiformats/multiaddr";
import { ExponentialBackoff, type IBackoff } from "cockatiel";
import { getErrorMessage } from "../errors.ts";
import type { TargetReport, TargetSource } from "../protocol.ts";
import type { Trust } from "./trust.ts";

/** Limits for discovered peers, as opposed to configured ones: their number, and the failures until one is dropped. */
const discoveredLimit = 64;
const discoveredAttempts = 3;

interface DialTarget {
  addresses: readonly string[];
  nodeId: string | null;
  peerId: string | null;
}

interface DialEntry extends DialTarget {
  source: TargetSource;
  peerId: string | null;
  state: TargetReport["state"];
  attempts: number;
  lastError: string | null;
  nextAttemptAt: number | null;
  backoff: IBackoff<unknown>;
  timer: NodeJS.Timeout | undefined;
}

interface DialerOptions {
  dialMilliseconds: number;
  firstPauseMilliseconds: number;
  longestPauseMilliseconds: number;
  failed: () => void;
}

export class Dialer {
  readonly #libp2p: Libp2p;
  readonly #trust: Trust;
  readonly #options: DialerOptions;
  readonly #backoff: ExponentialBackoff<unknown>;
  readonly #entries = new Map<string, DialEntry>();
  #stopped = false;

  constructor(libp2p: Libp2p, trust: Trust, options: DialerOptions) {
    this.#libp2p = libp2p;
    this.#trust = trust;
    this.#options = options;
    this.#backoff = new ExponentialBackoff({
      initialDelay: options.firstPauseMilliseconds,
      maxDelay: options.longestPauseMilliseconds,
    });
    libp2p.addEventListener("peer:disconnect", ({ detail }) => {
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
    if (known || target.addresses.length === 0 || found.length >= discoveredLimit || !this.#trust.admits(target.peerId))
      return;
    this.#add(getTargetKey("discovery", target), "discovery", target);
  }

  /** Retries all waiting targets immediately, because more peers may be admitted now. */
  retryNow(): void {
    for (const [key, entry] of this.#entries) if (entry.state === "waiting") this.#schedule(key, entry, 0);
  }

  report(): TargetReport[] {
    return [...this.#entries.values()].map(
      ({ source, addresses, nodeId, peerId, state, attempts, lastError, nextAttemptAt }) => ({
        source,
        addresses,
        nodeId: nodeId ?? (peerId === null ? null : this.#trust.getNodeId(peerId)),
        peerId,
        state,
        attempts,
        lastError,
        nextAttemptAt,
      }),
    );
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
    if (peerId === this.#libp2p.peerId.toString()) {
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
      if (peerId !== null && !this.#trust.admits(peerId)) throw new Error(`${peerId} is not a node of the cluster`);
      const connection = await this.#libp2p.dial(toDialAddress(entry.addresses, peerId), {
        signal: AbortSignal.timeout(this.#options.dialMilliseconds),
      });
      const reached = connection.remotePeer.toString();
      this.#connected(entry, reached);
      await this.#trust.whenTrusted(reached);
      // Reset the backoff only now, so that a peer that accepts and then disconnects is not dialled in a tight loop.
      entry.backoff = this.#backoff.next();
    } catch (error) {
      this.#failed(key, entry, getErrorMessage(error));
    }
  }

  #failed(key: string, entry: DialEntry, reason: string): void {
    this.#options.failed();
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
    const known = nodeId === null ? [] : this.#trust.getPeerIds(nodeId);
    return known.find((candidate) => this.#isConnected(candidate)) ?? null;
  }

  #isConnected(peerId: string): boolean {
    return this.#libp2p.getConnections(peerIdFromString(peerId)).length > 0;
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
