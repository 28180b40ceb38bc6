/** Blocks as files on the disks of several members. */
import { LRUCache } from "lru-cache";
import type { Logger } from "pino";
import { ApiProblem } from "../../../http/problem.ts";
import type { ClusterNode, WorkloadContext } from "../../workload.ts";
import type { ArtifactMetrics } from "../metrics.ts";
import { isAllowedHere, placementDenied } from "../placement.ts";
import { contentLost, diskFull, hasCode, storageUnavailable } from "../problems.ts";
import { type BlockRef, type BlockStorage, classOf, pathOf } from "./block.ts";
import type { BlockDirectory } from "./directory.ts";
import type { Peers } from "./peers.ts";
import { recycle } from "./pool.ts";
import type { Topology } from "./topology.ts";
import { verifyBlock } from "./verify.ts";

interface ReplicaDeps extends Pick<WorkloadContext, "config"> {
  /** Undefined on a gateway. */
  readonly directory: BlockDirectory | undefined;
  readonly topology: Topology;
  readonly peers: Pick<Peers, "read" | "write" | "hasIntactCopy">;
  readonly metrics: ArtifactMetrics;
  readonly log: Pick<Logger, "warn">;
  /** Called for a block that this member should have, and that a read could not get from anywhere. */
  readonly onUnreadable: (block: BlockRef, error: unknown) => void;
}

/** Writes that are already acknowledged hold memory until a slow member has them. Beyond this, it repairs them itself. */
const maxLaggingWrites = 4;

export class Replicas implements BlockStorage {
  readonly #deps: ReplicaDeps;
  readonly #lagging = new Map<string, number>();
  /** The files that have been reported, so that retries do not count them again. */
  readonly #corrupted = new LRUCache<string, true>({ max: 10_000 });

  constructor(deps: ReplicaDeps) {
    this.#deps = deps;
  }

  async read(block: BlockRef): Promise<Buffer> {
    const { directory, topology, metrics, log } = this.#deps;
    const local = await this.readLocal(block);
    if (local !== undefined) {
      metrics.blockReads.disk.inc();
      return local;
    }
    if (directory === undefined || !topology.isOwner(block.id)) return this.#readFromPeers(block);
    const bytes = await this.#readFromPeers(block).catch((error: unknown) => {
      this.#deps.onUnreadable(block, error);
      throw error;
    });
    await this.repair(block, bytes).catch((error: unknown) => {
      log.warn({ err: error, block: pathOf(block) }, "could not repair a block");
    });
    return bytes;
  }

  /** Like {@link read}, but neither repairs this member's copy nor reports it as missing. */
  async peek(block: BlockRef): Promise<Buffer> {
    return (await this.readLocal(block)) ?? this.#readFromPeers(block);
  }

  /** Undefined if this node has no intact copy. A corrupted file is kept until there is a replacement. */
  async readLocal(block: BlockRef): Promise<Buffer | undefined> {
    const { directory, metrics, log } = this.#deps;
    let cause: unknown;
    let found: Buffer | undefined;
    try {
      found = await directory?.read(block);
      if (found === undefined) return undefined;
    } catch (error) {
      cause = error;
    }
    const bytes = found && (await verifyBlock(block, found));
    if (bytes !== undefined) return bytes;
    if (this.#corrupted.has(pathOf(block))) return undefined;
    this.#corrupted.set(pathOf(block), true);
    metrics.corrupted.inc();
    log.warn({ err: cause, block: pathOf(block) }, "a block on this disk is corrupted or unreadable");
    return undefined;
  }

  async hasLocal(block: BlockRef): Promise<boolean> {
    const bytes = await this.readLocal(block);
    if (bytes !== undefined) recycle(bytes);
    return bytes !== undefined;
  }

  /** @param replacement verified bytes. Default: those of another member */
  async repair(block: BlockRef, replacement?: Buffer): Promise<void> {
    await this.#admit(block);
    const bytes = replacement ?? (await this.#readFromPeers(block));
    await this.writeLocal(block, bytes);
    if (replacement === undefined) recycle(bytes);
    this.#corrupted.delete(pathOf(block));
    this.#deps.metrics.repaired.inc();
  }

  async writeLocal(block: BlockRef, bytes: Buffer): Promise<void> {
    try {
      await (await this.#admit(block)).write(block, bytes, true);
    } catch (error) {
      if (error instanceof ApiProblem) throw error;
      const isFull = ["ENOSPC", "EDQUOT"].includes((error as NodeJS.ErrnoException).code ?? "");
      throw isFull ? diskFull() : storageUnavailable("the disk cannot be written; the node's log has the cause", error);
    }
  }

  /** Writes to the owners at once. If one fails, the next member gets the copy instead. */
  write(block: BlockRef, bytes: Buffer): Promise<void> {
    const { topology, peers } = this.#deps;
    const { factor, required } = topology;
    const isLagging = ({ nodeId }: ClusterNode): boolean => (this.#lagging.get(nodeId) ?? 0) > maxLaggingWrites;
    // A draining member's copy may count, as long as a member that stays has one too.
    const [spare] = required > 1 ? topology.members.filter(({ nodeId }) => topology.isDraining(nodeId)) : [];
    const candidates = topology
      .candidates(block.id)
      .filter(({ nodeId }) => !topology.isDraining(nodeId) || nodeId === spare?.nodeId);
    const prompt = candidates.filter((node) => !isLagging(node));
    const lagging = candidates.filter(isLagging);
    const pending = new Set<string>();
    const failures: unknown[] = [];
    const { promise, resolve, reject } = Promise.withResolvers<undefined>();
    let copies = 0;
    const storeCopy = async (nodes: ClusterNode[]): Promise<void> => {
      for (let node = nodes.shift(); node !== undefined; node = nodes.shift()) {
        if (copies >= required) this.#addLag(node.nodeId, 1);
        pending.add(node.nodeId);
        const writing = topology.isSelf(node) ? this.writeLocal(block, bytes) : peers.write(node, block, bytes);
        const isStored = await writing.then(
          () => true,
          (error: unknown) => void failures.push(error),
        );
        pending.delete(node.nodeId);
        if (copies >= required) this.#addLag(node.nodeId, -1);
        if (isStored !== true) continue;
        copies += 1;
        if (copies !== required) return;
        for (const nodeId of pending) this.#addLag(nodeId, 1);
        resolve(undefined);
        return;
      }
    };
    const storeCopies = async (): Promise<void> => {
      await Promise.all(Array.from({ length: factor }, () => storeCopy(prompt)));
      await Promise.all(Array.from({ length: Math.max(0, required - copies) }, () => storeCopy(lagging)));
      recycle(bytes);
      if (copies >= required) return;
      const detail = `only ${copies} of the ${required} required members could store the content`;
      const full = failures.find((error) => hasCode(error, "insufficient-storage"));
      throw full ?? storageUnavailable(detail, new Error(failures.map(String).join("; ")));
    };
    storeCopies().catch(reject);
    return promise;
  }

  /** Always verifies. It does not wait for more members than a write would. */
  has(block: BlockRef): Promise<boolean> {
    const { topology, peers } = this.#deps;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    let needed = topology.required;
    const checkNode = async (node: ClusterNode): Promise<void> => {
      const hasCopy = topology.isSelf(node)
        ? await this.hasLocal(block)
        : await peers.hasIntactCopy(node, block).catch(() => false);
      if (hasCopy && (needed -= 1) === 0) resolve(true);
    };
    const nodes = topology.active.filter(({ isReachable }) => isReachable);
    return Promise.race([promise, Promise.all(nodes.map(checkNode)).then(() => needed <= 0)]);
  }

  async remove(id: string, onDeleted: (bytes: number) => void): Promise<void> {
    await this.#deps.directory?.removeBlob(id, onDeleted);
  }

  #addLag(nodeId: string, writes: number): void {
    this.#lagging.set(nodeId, (this.#lagging.get(nodeId) ?? 0) + writes);
  }

  /** @throws ApiProblem unless this node may and can store the block */
  async #admit({ id, size }: BlockRef): Promise<BlockDirectory> {
    const { directory, config } = this.#deps;
    if (directory === undefined) throw new ApiProblem("conflict", "this node stores no original blocks");
    if (!isAllowedHere(config(), classOf(id))) throw placementDenied(classOf(id));
    if ((await directory.measure()).free < size) throw diskFull();
    return directory;
  }

  async #readFromPeers(block: BlockRef): Promise<Buffer> {
    const { topology, peers, metrics } = this.#deps;
    const candidates = topology.candidates(block.id);
    const failures: string[] = [];
    for (const node of candidates) {
      if (topology.isSelf(node)) continue;
      try {
        const received = await peers.read(node, block);
        if (received === undefined) continue;
        const bytes = await verifyBlock(block, received);
        if (bytes === undefined) throw new Error("the block was corrupted in transit");
        metrics.blockReads.peer.inc();
        return bytes;
      } catch (error) {
        failures.push(`${node.nodeId}: ${(error as Error).message}`);
      }
    }
    if (failures.length === 0 && candidates.length > 0) throw contentLost(`no member has block ${pathOf(block)}`);
    const cause = new Error([`block ${pathOf(block)}`, ...failures].join("; "));
    throw storageUnavailable("no reachable member has an intact copy of the content", cause);
  }
}
