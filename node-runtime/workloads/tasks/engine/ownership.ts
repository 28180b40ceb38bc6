/**
 * Decides which node serves the changes of tasks. This is only routing: any node may serve them, because the fence lets only
 * one state commit.
 */
import { EventEmitter } from "node:events";
import { Loop } from "../../../common/loop.ts";
import type { ClusterNode } from "../../workload.ts";
import type { NodeServices } from "../context.ts";
import { formatVersion, ownerKey, parseOwnerFormat } from "../layout.ts";

const checkMilliseconds = 250;

type OwnershipDeps = Pick<NodeServices, "nodeId" | "store" | "cluster" | "leaderId">;

interface Events {
  /** The owner has changed. */
  change: [];
  /** Emitted regularly while another node is the owner. */
  remote: [];
  /** Emitted regularly while this node is the owner. */
  local: [];
}

export class Ownership extends EventEmitter<Events> {
  readonly #deps: OwnershipDeps;
  #remote: ClusterNode | undefined;
  #storedFormat = 0;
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
    if (listOutdatedNodes(this.#deps, this.#storedFormat).length > 0)
      this.#storedFormat = parseOwnerFormat(await store.get(ownerKey, { consistency: "stale" }));
    const serving = listOutdatedNodes(this.#deps, this.#storedFormat);
    // This node may not have published its format version yet.
    const isCurrent = (node: ClusterNode): boolean => node.nodeId === nodeId || !isOutdated(node);
    const candidates = serving.length > 0 ? serving : nodes.filter((node) => node.isMember && isCurrent(node));
    const leader = leaderId();
    // Without a leader, this node's store gives the clearest error.
    const owner =
      leader === null ? undefined : (candidates.find((node) => node.nodeId === leader) ?? findFirst(candidates));
    const previous = this.#remote;
    this.#remote = owner?.nodeId === nodeId ? undefined : owner;
    if (this.#remote?.nodeId !== previous?.nodeId) this.emit("change");
    this.emit(this.#remote === undefined ? "local" : "remote");
  }
}

/** Returns the other nodes of an earlier release that can read the stored format. They serve until none is left. */
export function listOutdatedNodes(
  { nodeId, cluster }: Pick<NodeServices, "nodeId" | "cluster">,
  storedFormat: number,
): ClusterNode[] {
  const isServing = (node: ClusterNode): boolean => isOutdated(node) && (node.formatVersion ?? 0) >= storedFormat;
  return cluster.nodes().filter((node) => node.isReachable && node.nodeId !== nodeId && isServing(node));
}

export function isOutdated(node: ClusterNode): boolean {
  return (node.formatVersion ?? 0) < formatVersion;
}

function findFirst(nodes: readonly ClusterNode[]): ClusterNode | undefined {
  return nodes.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1))[0];
}
