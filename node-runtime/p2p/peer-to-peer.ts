/** The node's side of peer-to-peer: manages the libp2p worker and the state that outlives it. */
import type { Logger } from "pino";
import { workerUrl } from "../common/worker-url.ts";
import type { HealingTracker } from "../metrics/healing-meter.ts";
import { traceCall } from "../common/spans.ts";
import { getErrorMessage } from "./errors.ts";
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
  WorkerSettings,
} from "./protocol.ts";
import { WorkerSupervisor, type MemoryLimits, type Spawn, type WorkerStatus } from "./supervisor.ts";
import { createTotals, type P2pStatus, type P2pView } from "./view.ts";
import { WorkerRpc } from "./worker-calls.ts";

const workerFile = workerUrl("./worker/worker", import.meta.url);

/**
 * Measured while transferring 70 MiB: 20 MB is too little, 24 MB causes constant GC, and 32 MB is enough. The rest is
 * headroom for more peers and the DHT.
 */
const workerMemory: MemoryLimits = { maxOldGenerationSizeMb: 48, maxYoungGenerationSizeMb: 4 };

/** A worker that does not report in time is busy. The response then uses the last known state. */
const reportTimeoutMilliseconds = 2_000;

/** A node's load record expires after this many gossip intervals. */
const silentIntervals = 5;

export type P2pEvent =
  | Extract<
      FromWorker,
      { kind: "started" | "peer-connected" | "peer-trusted" | "peer-disconnected" | "peer-refused" | "load" }
    >
  | { kind: "worker"; status: WorkerStatus };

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
  readonly #calls: WorkerRpc;
  readonly #load: LoadTable;
  readonly #listeners = new Set<(event: P2pEvent) => void>();
  readonly #connected = new Set<string>();
  readonly #totals = createTotals();
  #members: readonly Member[] | undefined;
  #configured: { allowed: readonly string[]; peers: readonly KnownNode[] } | undefined;
  #peerId: string | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: PeerToPeerOptions) {
    this.#options = options;
    this.#load = new LoadTable(this.#interval * silentIntervals);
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
      ...(options.restartFirstPause === undefined ? {} : { firstPauseMilliseconds: options.restartFirstPause }),
      ...(options.spawn === undefined ? {} : { spawn: options.spawn }),
    });
    this.#calls = new WorkerRpc((message) => this.#supervisor.send(message));
  }

  /** Returns immediately, because the node never waits for peer-to-peer. */
  start(): void {
    this.#supervisor.start();
    this.#timer = setInterval(() => void this.#publish(), this.#interval).unref();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#supervisor.stop();
  }

  /**
   * Terminates the worker and waits until its replacement is running.
   * @throws the signal's reason
   */
  restart(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      let ended = false;
      const onAbort = (): void => {
        finish();
        reject(signal.reason as Error);
      };
      const finish = this.subscribe((event) => {
        if (event.kind !== "worker") return;
        ended ||= event.status.phase !== "running";
        if (!ended || event.status.phase !== "running") return;
        finish();
        signal.removeEventListener("abort", onAbort);
        resolve();
      });
      signal.addEventListener("abort", onAbort, { once: true });
      if (signal.aborted) onAbort();
      else this.#supervisor.restart();
    });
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
    this.#supervisor.send({ kind: "members", members });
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
      () => this.#calls.call("fetch", request, signal),
    );
  }

  get #interval(): number {
    return this.#options.gossipInterval ?? gossipIntervalMilliseconds;
  }

  #sendConfigured(): void {
    if (this.#configured === undefined) return;
    this.#supervisor.send({ kind: "allowed", peers: this.#configured.allowed });
    this.#supervisor.send({ kind: "peers", peers: this.#configured.peers });
  }

  async #publish(): Promise<void> {
    try {
      const record = await this.#options.localLoad();
      this.#supervisor.send({ kind: "publish", record });
    } catch (error) {
      this.#options.log.debug({ reason: getErrorMessage(error) }, "cannot determine the load of this node");
    }
  }

  async #report(): Promise<WorkerReport | undefined> {
    if (this.#supervisor.status.phase !== "running") return undefined;
    try {
      return await this.#calls.call("report", null, AbortSignal.timeout(reportTimeoutMilliseconds));
    } catch {
      // The status already shows the worker's state. A busy or dead worker has nothing to add.
      return undefined;
    }
  }

  #handle(message: FromWorker): void {
    switch (message.kind) {
      case "answer":
      case "failure":
        this.#calls.settle(message);
        return;
      case "counts":
        this.#count(message.counts);
        return;
      case "log":
        this.#options.log[message.level](message.fields, message.message);
        return;
      case "refused":
        return;
      case "started":
        this.#peerId = message.peerId;
        // Both may have changed since the worker received its settings.
        if (this.#members !== undefined) this.#supervisor.send({ kind: "members", members: this.#members });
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
    if (status.phase !== "running") {
      this.#calls.rejectAll();
      this.#connected.clear();
    }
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
