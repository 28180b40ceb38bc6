/** Decides which members store a blob, by rendezvous hashing: adding or losing a member moves only its own share. */
import { hash } from "node:crypto";
import { defaultReplicationFactor } from "@quorumkit/schema/internal/redundancy.ts";
import type { Consistency } from "../../../store/store.ts";
import type { ClusterNode, WorkloadContext } from "../../workload.ts";
import { decode, type DrainRecord, keys, remove, unchanged } from "../layout.ts";
import type { ArtifactSettings } from "../settings.ts";

type Context = Pick<WorkloadContext, "nodeId" | "cluster" | "config" | "rawStore" | "now">;

export class Topology {
  readonly #context: Context;
  readonly #settings: () => ArtifactSettings;
  readonly #unreachableSince = new Map<string, number>();
  #lost: ReadonlySet<string> = new Set();
  /** When each member that is being removed started to drain. */
  #draining: ReadonlyMap<string, number> = new Map();
  #revision = 0;

  constructor(context: Context, settings: () => ArtifactSettings) {
    this.#context = context;
    this.#settings = settings;
  }

  /**
   * Notes which members are lost or draining.
   * @throws StoreError
   */
  async refresh(consistency: Consistency): Promise<void> {
    const { rawStore, cluster, now } = this.#context;
    const time = performance.now();
    const unreachable = this.members.flatMap((node) => (node.isReachable || this.isSelf(node) ? [] : [node.nodeId]));
    for (const id of this.#unreachableSince.keys()) if (!unreachable.includes(id)) this.#unreachableSince.delete(id);
    for (const id of unreachable) if (!this.#unreachableSince.has(id)) this.#unreachableSince.set(id, time);
    const { lostAfter } = this.#settings().failureDetection;
    this.#lost = new Set(unreachable.filter((id) => time - (this.#unreachableSince.get(id) ?? time) >= lostAfter));
    const { entries, revision } = await rawStore.range({ prefix: keys.draining(), consistency });
    // An overlapping call may have read a newer state.
    if (revision < this.#revision) return;
    this.#revision = revision;
    const markers = new Map(entries.map((entry) => [entry.key, decode<DrainRecord>(entry)]));
    const draining = new Map<string, number>();
    for (const { nodeId, incarnation } of this.members) {
      const record = markers.get(keys.draining(nodeId))?.value;
      if (record === undefined || record.incarnation !== incarnation || record.until <= now()) continue;
      draining.set(nodeId, record.since);
      markers.delete(keys.draining(nodeId));
    }
    this.#draining = draining;
    if (!cluster.isLeader()) return;
    // The remaining markers belong to removals that have finished or were abandoned.
    for (const [key, marker] of markers) await rawStore.txn({ compare: [unchanged(key, marker)], then: [remove(key)] });
  }

  get members(): ClusterNode[] {
    return this.#context.cluster.nodes().filter(({ isMember }) => isMember);
  }

  /** The members that should store blocks. */
  get active(): ClusterNode[] {
    return this.members.filter(({ nodeId }) => !this.#lost.has(nodeId) && !this.#draining.has(nodeId));
  }

  /** Without an ID, whether any member is. */
  isDraining(nodeId?: string): boolean {
    return nodeId === undefined ? this.#draining.size > 0 : this.#draining.has(nodeId);
  }

  /** Whether every node ranks the members in the same order. */
  get isStable(): boolean {
    return this.#lost.size === 0 && !this.isDraining();
  }

  /**
   * Who stores blocks. It omits the options, because an update that shrinks the cluster reconfigures only the members that stay.
   * The owners under the lower factor are owners under both.
   */
  get membership(): string {
    return JSON.stringify([this.active.map(({ nodeId }) => nodeId).sort(), [...this.#draining].sort()]);
  }

  /** Changes whenever blocks may have to move. */
  get signature(): string {
    return JSON.stringify([this.membership, this.factor, this.#settings().placement]);
  }

  /** Changes whenever this member may get other blobs. If it owns all of them, that does not depend on the others. */
  get share(): string {
    const ownsAll = this.members.length <= this.factor;
    return ownsAll ? JSON.stringify(this.#settings().placement) : this.signature;
  }

  /** Members that are down, draining or being replaced do not lower it. Only a change of the config does. */
  get factor(): number {
    const { replicationFactor } = this.#settings();
    const { node, cluster, consensus } = this.#context.config();
    // With an external etcd, nothing lists the members that are down.
    if (replicationFactor !== undefined && consensus.mode === "external") return replicationFactor;
    const configured = [node, ...cluster.peers].filter(({ role }) => role === "member").length;
    return Math.min(replicationFactor ?? defaultReplicationFactor, Math.max(1, configured, this.members.length));
  }

  /** Copies that must be on disk before a write is acknowledged. */
  get required(): number {
    const { factor } = this;
    return { one: 1, quorum: Math.floor(factor / 2) + 1, all: factor }[this.#settings().consistencyLevel];
  }

  /** The members that should store the blob. A draining member stays one if no other can take its place. */
  owners(id: string): ClusterNode[] {
    const draining = this.members.filter(({ nodeId }) => this.#draining.has(nodeId));
    return [...rank(id, this.active), ...rank(id, draining)].slice(0, this.factor);
  }

  /** All members in the order in which to try them: the reachable owners first. */
  candidates(id: string): ClusterNode[] {
    const penalty = ({ nodeId, isReachable }: ClusterNode): number =>
      isReachable ? Number(this.#draining.has(nodeId)) : 2;
    return rank(id, this.members).sort((left, right) => penalty(left) - penalty(right));
  }

  /** The other cache nodes that are up. */
  otherCaches(id: string): ClusterNode[] {
    const nodes = this.#context.cluster.nodes();
    return rank(
      id,
      nodes.filter((node) => !node.isMember && node.isReachable && !this.isSelf(node)),
    );
  }

  isSelf({ nodeId }: ClusterNode): boolean {
    return nodeId === this.#context.nodeId;
  }

  isOwner(id: string): boolean {
    return this.owners(id).some((node) => this.isSelf(node));
  }
}

function rank(id: string, nodes: readonly ClusterNode[]): ClusterNode[] {
  return nodes
    .map((node) => ({ node, score: hash("sha256", `${id}/${node.nodeId}`) }))
    .sort((left, right) => (left.score < right.score ? -1 : 1))
    .map(({ node }) => node);
}
