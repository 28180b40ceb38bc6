/** The clients of all registered instances, and which of them are ready. */
import { Loop } from "../../../common/loop.ts";
import { GrpcError, status } from "../../../grpc/status.ts";
import { type PeerChange, WeaviateClient } from "./client.ts";
import type { Mirror } from "./mirror.ts";
import type { Freshness, Instance } from "./records.ts";

type Readiness = Awaited<ReturnType<WeaviateClient["probe"]>>;

const probeMilliseconds = 1_000;

/** Another instance would fail in the same way, or the caller has no time left. */
const finalCodes = new Set<number>([status.CANCELLED, status.DEADLINE_EXCEEDED, status.RESOURCE_EXHAUSTED]);

export class InstancePool {
  /** The clients of the ready instances, this node's first. */
  ready: readonly WeaviateClient[] = [];
  /** This member's own state. Its record in etcd follows later, and not at all while etcd is full. */
  own: (Freshness & { readonly name: string }) | undefined;
  readonly #mirror: Mirror;
  readonly #nodeId: string;
  /** By name. */
  #probed = new Map<string, { client: WeaviateClient; readiness: Readiness }>();
  #outage = new AbortController();
  #loop: Loop | undefined;

  constructor(mirror: Mirror, nodeId: string) {
    this.#mirror = mirror;
    this.#nodeId = nodeId;
  }

  /** Aborts at the next event after which a replica may lack recent writes. */
  get outage(): AbortSignal {
    return this.#outage.signal;
  }

  /** The instances that have joined Weaviate's Raft and are expected to run. */
  get expected(): Instance[] {
    return [...this.#mirror.instances.values()].filter(({ state }) => state === "active" || state === "draining");
  }

  /** Whether every expected instance serves. */
  get isComplete(): boolean {
    return this.expected.every(({ name }) => this.serves(name));
  }

  /** Returns the instances that have caught up on a collection. Those with intact graphs come first, and then this node's. */
  listCurrent(uid: string): string[] {
    const rank = ({ name, nodeId }: Instance): number =>
      2 * Number(this.isIntact(name)) + Number(nodeId === this.#nodeId);
    return this.expected
      .filter(({ name }) => this.isCurrent(name, uid))
      .sort((left, right) => rank(right) - rank(left))
      .map(({ name }) => name);
  }

  serves(name: string): boolean {
    return this.ready.includes(this.clientOf(name) as WeaviateClient);
  }

  /** Whether an instance serves, and its replicas of one collection or of all have caught up. */
  isCurrent(name: string, uid?: string): boolean {
    const { instances, skipped } = this.#mirror;
    const { catchUp, staleCollections, checked = 0 } = (name === this.own?.name ? this.own : instances.get(name)) ?? {};
    const isExempt = uid !== undefined && staleCollections?.includes(uid) === false;
    return this.serves(name) && checked >= (skipped[name] ?? 0) && (catchUp === undefined || isExempt);
  }

  /** Whether an instance serves, and needs no repair. */
  isIntact(name: string): boolean {
    const { unrepairedCrashes, unrepairedCopies } = this.#mirror.instances.get(name) ?? {};
    return this.serves(name) && (unrepairedCrashes ?? unrepairedCopies) === undefined;
  }

  /** Whether an instance serves, and still has the writes to a collection that it has acknowledged. */
  keepsWrites(name: string, uid: string): boolean {
    const isCopy = this.#mirror.instances.get(name)?.unrepairedCopies !== undefined;
    return this.isIntact(name) || (this.serves(name) && !isCopy && this.hasPassedCheck(name, uid));
  }

  hasUsableGraph(name: string, uid: string): boolean {
    return this.#mirror.instances.get(name)?.hasDamagedGraphs === undefined || this.hasPassedCheck(name, uid);
  }

  /** Whether the leader has checked an instance's replicas of a collection since it last started. */
  hasPassedCheck(name: string, uid: string): boolean {
    const { instances, classes } = this.#mirror;
    return classes.get(uid)?.checkedLaunches?.[name] === (instances.get(name)?.launch ?? 0);
  }

  reportOutage(): void {
    this.#outage.abort();
    this.#outage = new AbortController();
  }

  start(): void {
    this.#loop ??= new Loop({ round: () => this.probe().then(() => probeMilliseconds), onError: () => undefined });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
    for (const { client } of this.#probed.values()) client.disconnect("the node is shutting down");
    this.#probed.clear();
    this.ready = [];
  }

  readiness(name: string): Readiness {
    return this.#probed.get(name)?.readiness ?? "down";
  }

  clientOf(name: string): WeaviateClient | undefined {
    return this.#probed.get(name)?.client;
  }

  /**
   * Tries the ready instances in turn. `work` must be idempotent.
   * @throws the first error
   */
  async use<Result>(
    work: (client: WeaviateClient) => Promise<Result>,
    clients: Iterable<WeaviateClient> = this.ready,
  ): Promise<Result> {
    let first: Error | undefined;
    for (const client of clients) {
      try {
        return await work(client);
      } catch (error) {
        if (error instanceof GrpcError && finalCodes.has(error.code)) throw error;
        first ??= error as Error;
      }
    }
    throw first ?? new Error("no Weaviate instance is ready");
  }

  /** Asks all instances, because only the Raft leader accepts the change. */
  async changePeer(change: PeerChange, raftPort: number): Promise<void> {
    await Promise.any(this.ready.map((client) => client.changePeer(change, raftPort))).catch((error: unknown) => {
      throw new Error(`no Weaviate instance has accepted ${change.type} for ${change.name}`, { cause: error });
    });
  }

  async probe(): Promise<void> {
    const { secret = "", instances } = this.#mirror;
    const running = [...instances.values()].filter(({ state }) => state !== "retired");
    const results = await Promise.all(
      running.map(async (instance) => {
        const known = this.clientOf(instance.name);
        const isSame = known?.host === instance.host && known.port === instance.port;
        const client = isSame ? known : new WeaviateClient(instance, secret);
        const probed = await client.probe();
        // Failed gossip makes an instance report that it is not ready, and the last one has no peer to clear that with.
        const isLast = running.length === 1 && probed === "starting" && this.ready.includes(client);
        return { instance, client, readiness: isLast ? ("ready" as const) : probed };
      }),
    );
    const before = this.#probed;
    this.#probed = new Map(results.map(({ instance, ...probed }) => [instance.name, probed]));
    const isOwn = ({ instance }: (typeof results)[number]): number => Number(instance.nodeId === this.#nodeId);
    // Without a Raft leader, an instance is not ready but still serves its replicas.
    const serves = ({ instance, readiness }: (typeof results)[number]): boolean =>
      readiness === "ready" ||
      (readiness === "starting" && this.ready.includes(before.get(instance.name)?.client as WeaviateClient));
    this.ready = results
      .filter(serves)
      .sort((left, right) => isOwn(right) - isOwn(left))
      .map(({ client }) => client);
    for (const [name, { client, readiness }] of before) {
      if (readiness === "down" || this.readiness(name) !== "down") continue;
      client.disconnect("the instance does not respond to health checks");
      for (const other of this.ready) other.checkLeader();
      this.reportOutage();
    }
  }
}
