/** The node's side of peer-to-peer: manages the libp2p worker and the state that outlives it. */
import type { Logger } from "pino";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { Loop } from "../common/loop.ts";
import { raceAbort } from "../common/race-abort.ts";
import { workerUrl } from "../common/worker-url.ts";
import type { HealingTracker } from "../metrics/healing-meter.ts";
import { traceCall } from "../common/spans.ts";
import type { WorkerSettings } from "./settings.ts";
import { P2pError } from "./errors.ts";
import { gossipIntervalMilliseconds, LoadTable, type LoadRecord } from "./load-records.ts";
import type { P2pMetrics } from "./phase.ts";
import type {
  ConnectionReport,
  Counts,
  FetchedBlock,
  FetchRequest,
  FromWorker,
  KnownNode,
  Member,
  TargetReport,
  WorkerReport,
} from "./protocol.ts";
import { WorkerSupervisor, type MemoryLimits, type Spawn, type WorkerStatus } from "./supervisor.ts";
import { createTotals, type P2pStatus, type P2pView } from "./view.ts";

const workerFile = workerUrl("./worker/worker", import.meta.url);

/**
 * Measured while transferring 70 MiB: 20 MB is too little, 24 MB causes constant GC, and 32 MB is enough. The rest is
 * headroom for more peers and the DHT.
 */
const workerMemory: MemoryLimits = { maxOldGenerationSizeMb: 48, maxYoungGenerationSizeMb: 4 };

/** A worker that does not report in time is busy. The response then uses the last known state. */
const reportTimeoutMilliseconds = 2_000;

/** A node's load record expires after this many gossip intervals. */
const expiryIntervals = 5;

export type P2pEvent = Exclude<FromWorker, { kind: "refused" | "counts" }> | { kind: "worker"; status: WorkerStatus };

interface PeerToPeerOptions {
  /**
   * Returns all settings except the membership. Called at each worker start.
   * @throws Error with the reason
   */
  settings: () => Promise<Omit<WorkerSettings, "members">> | Omit<WorkerSettings, "members">;
  localLoad: () => LoadRecord | Promise<LoadRecord>;
  metrics: P2pMetrics | undefined;
  healing?: HealingTracker;
  log: Logger;
  gossipInterval?: number;
  memory?: MemoryLimits;
  restartFirstPause?: number;
  spawn?: Spawn;
}

export class PeerToPeer implements P2pView {
  readonly #options: PeerToPeerOptions;
  readonly #supervisor: WorkerSupervisor;
  readonly #load: LoadTable;
  readonly #listeners = new Set<(event: P2pEvent) => void>();
  readonly #connected = new Set<string>();
  readonly #totals = createTotals();
  #members: readonly Member[] | undefined;
  #configured: { allowed: readonly string[]; peers: readonly KnownNode[] } | undefined;
  #peerId: string | null = null;
  #lastFetchId = 0;
  #loop: Loop | undefined;

  constructor(options: PeerToPeerOptions) {
    this.#options = options;
    this.#load = new LoadTable(this.#interval * expiryIntervals);
    this.#supervisor = new WorkerSupervisor({
      file: workerFile,
      memory: options.memory ?? workerMemory,
      settings: async () => ({ ...(await options.settings()), members: this.#members }),
      onMessage: (message) => {
        this.#handle(message);
      },
      onPhase: (status) => {
        this.#phaseChanged(status);
      },
      log: options.log,
      firstPauseMilliseconds: options.restartFirstPause,
      spawn: options.spawn,
    });
  }

  /** Returns immediately, because the node never waits for peer-to-peer. */
  start(): void {
    this.#supervisor.start();
    this.#loop = Loop.every(this.#interval, () => void this.#publish());
  }

  async stop(): Promise<void> {
    void this.#loop?.close();
    await this.#supervisor.stop();
  }

  /**
   * Terminates the worker and waits until its replacement is running.
   * @throws the signal's reason
   */
  async restart(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const restarted = Promise.withResolvers<undefined>();
    let hasEnded = false;
    const unsubscribe = this.subscribe((event) => {
      if (event.kind !== "worker") return;
      if (event.status.phase !== "running") hasEnded = true;
      else if (hasEnded) restarted.resolve(undefined);
    });
    this.#supervisor.restart();
    await raceAbort(restarted.promise, signal).finally(unsubscribe);
  }

  get connectedPeers(): number {
    return this.#connected.size;
  }

  /** Null until the worker has started once. */
  get peerId(): string | null {
    return this.#peerId;
  }

  /**
   * Subscribes to events.
   * @returns a function that unsubscribes
   */
  subscribe(listener: (event: P2pEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  setMembers(members: readonly Member[]): void {
    if (members.length === 0) return;
    this.#members = members;
    this.#supervisor.notify("setMembers", members);
  }

  /** Applies changes to `p2p.allowed_peers` and `cluster.peers`. */
  setConfigured(allowed: readonly string[], peers: readonly KnownNode[]): void {
    this.#configured = { allowed, peers };
    this.#sendConfigured();
  }

  peersLoad(): ReadonlyMap<string, LoadRecord> {
    return this.#load.latest();
  }

  async status(): Promise<P2pStatus> {
    const report = await this.#report();
    const connections = report?.connections ?? [];
    return {
      enabled: true,
      peerId: this.#peerId,
      listening: report?.listening ?? [],
      announced: report?.announced ?? [],
      worker: this.#supervisor.status,
      connections: {
        inbound: connections.filter(({ direction }) => direction === "inbound").length,
        outbound: connections.filter(({ direction }) => direction === "outbound").length,
        trusted: connections.filter(({ trusted }) => trusted).length,
      },
      membershipKnown: this.#members !== undefined,
      gossipPeers: report?.gossipPeers ?? 0,
      totals: structuredClone(this.#totals),
      load: [...this.peersLoad().values()],
    };
  }

  async peers(): Promise<readonly ConnectionReport[]> {
    return (await this.#report())?.connections ?? [];
  }

  async targets(): Promise<readonly TargetReport[]> {
    return (await this.#report())?.targets ?? [];
  }

  fetchBlock(request: FetchRequest, signal?: AbortSignal): Promise<FetchedBlock> {
    return traceCall(
      () => ({ name: "libp2p fetch block", attributes: { "quorumkit.block.size": request.size } }),
      () => this.#fetch(request, signal),
    );
  }

  get #interval(): number {
    return this.#options.gossipInterval ?? gossipIntervalMilliseconds;
  }

  #sendConfigured(): void {
    if (this.#configured === undefined) return;
    this.#supervisor.notify("setConfigured", this.#configured.allowed, this.#configured.peers);
  }

  async #publish(): Promise<void> {
    try {
      const record = await this.#options.localLoad();
      this.#supervisor.worker?.call("publish", record).catch((error: unknown) => {
        this.#options.log.debug({ reason: getErrorMessage(error) }, "a load record was not sent");
      });
    } catch (error) {
      this.#options.log.debug({ reason: getErrorMessage(error) }, "cannot determine the load of this node");
    }
  }

  async #report(): Promise<WorkerReport | undefined> {
    const { worker, status } = this.#supervisor;
    if (worker === undefined || status.phase !== "running") return undefined;
    // The status already shows the worker's state. A busy or dead worker has nothing to add.
    return raceAbort(worker.call("report"), AbortSignal.timeout(reportTimeoutMilliseconds)).catch(() => undefined);
  }

  async #fetch(request: FetchRequest, signal: AbortSignal | undefined): Promise<FetchedBlock> {
    signal?.throwIfAborted();
    const { worker } = this.#supervisor;
    if (worker === undefined) throw new P2pError("p2p-unavailable", "the libp2p host is not running");
    const id = (this.#lastFetchId += 1);
    try {
      return await raceAbort(worker.call("fetch", id, request), signal);
    } catch (error) {
      if (signal?.aborted === true) {
        this.#supervisor.notify("cancelFetch", id);
        throw error instanceof Error ? error : new P2pError("deadline-exceeded", "it was cancelled");
      }
      if (error instanceof P2pError) throw error;
      throw new P2pError("p2p-unavailable", "the libp2p worker exited before it responded");
    }
  }

  #handle(message: FromWorker): void {
    switch (message.kind) {
      case "counts":
        this.#count(message.counts);
        return;
      case "refused":
        return;
      case "started":
        this.#peerId = message.peerId;
        // Both may have changed since the worker received its settings.
        if (this.#members !== undefined) this.#supervisor.notify("setMembers", this.#members);
        this.#sendConfigured();
        this.#options.log.info({ peer_id: message.peerId, listening: message.listening }, "the libp2p host is running");
        break;
      case "load":
        this.#load.put(message.record);
        break;
      case "peer-connected":
        this.#connected.add(message.peerId);
        break;
      case "peer-disconnected":
        this.#connected.delete(message.peerId);
        break;
      case "peer-refused":
        this.#options.log.debug({ peer_id: message.peerId, reason: message.reason }, "rejected a peer");
        break;
      case "peer-trusted":
        this.#options.log.debug({ peer_id: message.peerId, node_id: message.nodeId }, "a peer connected");
    }
    this.#emit(message);
  }

  #phaseChanged(status: WorkerStatus): void {
    const { healing } = this.#options;
    if (status.phase === "waiting") healing?.recordFailure();
    if (status.phase === "starting") healing?.recordStart();
    if (status.phase === "running") healing?.recordServing();
    else this.#connected.clear();
    this.#options.metrics?.restarted(status.restarts);
    this.#emit({ kind: "worker", status });
  }

  #emit(event: P2pEvent): void {
    for (const listener of this.#listeners) listener(event);
  }

  #count(counts: Counts): void {
    const { gossip, blockBytes } = this.#totals;
    gossip.sent += counts.gossipSent;
    gossip.received += counts.gossipReceived;
    gossip.dropped += counts.gossipDropped;
    blockBytes.sent += counts.blockBytesSent;
    blockBytes.received += counts.blockBytesReceived;
    this.#totals.dialFailures += counts.dialFailures;
    this.#totals.refusedPeers += counts.refusedPeers;
    this.#options.metrics?.add(counts);
  }
}
