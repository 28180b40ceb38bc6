/**
 * Decides which node serves the changes of tasks. This is only routing: any node may serve them, because the fence lets only
 * one state commit.
 */
import { EventEmitter } from "node:events";
import { Loop } from "../../../common/loop.ts";
import type { ClusterNode } from "../../workload.ts";
import type { NodeServices } from "../context.ts";
import { formatVersion, ownerKey } from "../layout.ts";

const checkMilliseconds = 250;

type OwnershipDeps = Pick<NodeServices, "nodeId" | "store" | "cluster" | "leaderId">;

interface Events {
  /** The owner has changed. */
  change: [];
  /** Emitted regularly while another node is the owner. */
  remote: [];
}

export class Ownership extends EventEmitter<Events> {
  readonly #deps: OwnershipDeps;
  #remote: ClusterNode | undefined;
  #hasCurrentFormat = false;
  #loop: Loop | undefined;

  constructor(deps: OwnershipDeps) {
    super();
    this.#deps = deps;
  }

  /** The owner, or undefined if it is this node. */
  get remote(): ClusterNode | undefined {
    return this.#remote;
  }

  start(): void {
    const round = async (): Promise<number> => {
      await this.#check();
      return checkMilliseconds;
    };
    // The store reports its own failures.
    this.#loop ??= new Loop({ round, onError: () => undefined });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  async #check(): Promise<void> {
    const { nodeId, store, cluster, leaderId } = this.#deps;
    const nodes = cluster.nodes().filter((node) => node.isReachable);
    // This node may not have published its format version yet.
    const outdated = nodes.filter((node) => node.nodeId !== nodeId && isOutdated(node));
    if (outdated.length > 0) this.#hasCurrentFormat ||= (await store.get(ownerKey, { consistency: "stale" })) !== null;
    // Until the first commit in the current format, the nodes of an earlier release keep serving.
    const isUpgrading = outdated.length > 0 && !this.#hasCurrentFormat;
    const candidates = isUpgrading ? outdated : nodes.filter((node) => node.isMember && !outdated.includes(node));
    const leader = leaderId();
    // Without a leader, this node's store gives the clearest error.
    const owner =
      leader === null ? undefined : (candidates.find((node) => node.nodeId === leader) ?? findFirst(candidates));
    const previous = this.#remote;
    this.#remote = owner?.nodeId === nodeId ? undefined : owner;
    if (this.#remote?.nodeId !== previous?.nodeId) this.emit("change");
    if (this.#remote !== undefined) this.emit("remote");
  }
}

export function isOutdated(node: ClusterNode): boolean {
  return (node.formatVersion ?? 0) < formatVersion;
}

function findFirst(nodes: readonly ClusterNode[]): ClusterNode | undefined {
  return nodes.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1))[0];
}
