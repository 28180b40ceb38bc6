/** Blocks as files on the disks of several members. */
import type { Logger } from "pino";
import { ApiProblem } from "../../../http/problem.ts";
import type { ClusterNode } from "../../workload.ts";
import type { ArtifactMetrics } from "../metrics.ts";
import { diskFull, storageUnavailable } from "../problems.ts";
import { type BlockRef, type BlockStorage, isIntact, pathOf } from "./block.ts";
import type { BlockDirectory } from "./directory.ts";
import type { Peers } from "./peers.ts";
import type { Topology } from "./topology.ts";

interface ReplicaDeps {
  /** Undefined on a gateway. */
  readonly directory: BlockDirectory | undefined;
  readonly topology: Topology;
  readonly peers: Pick<Peers, "read" | "write" | "hasIntactCopy">;
  readonly metrics: ArtifactMetrics;
  readonly log: Pick<Logger, "warn">;
}

/** Writes that are already acknowledged hold memory until a slow member has them. Beyond this, it repairs them itself. */
const maxLaggingWrites = 4;

export class Replicas implements BlockStorage {
  readonly #deps: ReplicaDeps;
  readonly #lagging = new Map<string, number>();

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
    const bytes = await this.#readFromPeers(block);
    if (directory !== undefined && topology.isOwner(block.id)) {
      await this.#replace(block, bytes).catch((error: unknown) => {
        log.warn({ err: error, block: pathOf(block) }, "could not repair a block");
      });
    }
    return bytes;
  }

  /** Undefined if this node has no intact copy. A corrupted file is kept until there is a replacement. */
  async readLocal(block: BlockRef): Promise<Buffer | undefined> {
    const { directory, metrics, log } = this.#deps;
    let cause: unknown;
    try {
      const bytes = await directory?.read(block);
      if (bytes === undefined || (await isIntact(block, bytes))) return bytes;
    } catch (error) {
      cause = error;
    }
    metrics.corrupted.inc();
    log.warn({ err: cause, block: pathOf(block) }, "a block on this disk is corrupted or unreadable");
    return undefined;
  }

  /** Replaces this node's copy with one from a peer. */
  async repair(block: BlockRef): Promise<void> {
    await this.#replace(block, await this.#readFromPeers(block));
  }

  async writeLocal(block: BlockRef, bytes: Buffer): Promise<void> {
    const { directory } = this.#deps;
    if (directory === undefined) throw new ApiProblem("conflict", "this node stores no original blocks");
    try {
      if ((await directory.measure()).free < bytes.length) throw diskFull();
      await directory.write(block, bytes, true);
    } catch (error) {
      if (error instanceof ApiProblem) throw error;
      const isFull = ["ENOSPC", "EDQUOT"].includes((error as NodeJS.ErrnoException).code ?? "");
      throw isFull ? diskFull() : storageUnavailable("the disk cannot be written; the node's log has the cause", error);
    }
  }

  /** Writes to the owners at once. If one fails, the next member gets the copy instead. */
  write(block: BlockRef, bytes: Buffer): Promise<void> {
    const { topology } = this.#deps;
    const { factor, required } = topology;
    const spares = topology.candidates(block.id);
    const pending = new Set<string>();
    const failures: unknown[] = [];
    const { promise, resolve, reject } = Promise.withResolvers<undefined>();
    let copies = 0;
    const storeCopy = async (): Promise<void> => {
      for (let node = spares.shift(); node !== undefined; node = spares.shift()) {
        const isLate = copies >= required;
        if (isLate) this.#addLag(node.nodeId, 1);
        pending.add(node.nodeId);
        const isStored = await this.#writeTo(node, block, bytes).then(
          () => true,
          (error: unknown) => failures.push(error) === 0,
        );
        pending.delete(node.nodeId);
        if (copies >= required) this.#addLag(node.nodeId, -1);
        if (!isStored) continue;
        copies += 1;
        if (copies !== required) return;
        for (const nodeId of pending) this.#addLag(nodeId, 1);
        resolve(undefined);
        return;
      }
    };
    void Promise.all(Array.from({ length: factor }, storeCopy)).then(() => {
      if (copies >= required) return;
      const full = failures.find((error) => error instanceof ApiProblem && error.code === "insufficient-storage");
      const detail = `only ${copies} of the ${required} required members could store the content`;
      reject(full ?? storageUnavailable(detail, new Error(failures.map(String).join("; "))));
    });
    return promise;
  }

  async has(block: BlockRef): Promise<boolean> {
    const { topology, peers } = this.#deps;
    const copies = await Promise.all(
      topology.members.map(async (node) =>
        topology.isSelf(node)
          ? (await this.readLocal(block)) !== undefined
          : node.isReachable && peers.hasIntactCopy(node, block).catch(() => false),
      ),
    );
    return copies.filter(Boolean).length >= topology.required;
  }

  async remove(id: string): Promise<void> {
    await this.#deps.directory?.removeBlob(id);
  }

  #addLag(nodeId: string, writes: number): void {
    this.#lagging.set(nodeId, (this.#lagging.get(nodeId) ?? 0) + writes);
  }

  async #writeTo(node: ClusterNode, block: BlockRef, bytes: Buffer): Promise<void> {
    const { topology, peers } = this.#deps;
    if ((this.#lagging.get(node.nodeId) ?? 0) > maxLaggingWrites) throw new Error(`${node.nodeId} is too slow`);
    await (topology.isSelf(node) ? this.writeLocal(block, bytes) : peers.write(node, block, bytes));
  }

  async #replace(block: BlockRef, bytes: Buffer): Promise<void> {
    await this.writeLocal(block, bytes);
    this.#deps.metrics.repaired.inc();
  }

  async #readFromPeers(block: BlockRef): Promise<Buffer> {
    const { topology, peers, metrics } = this.#deps;
    const failures: string[] = [];
    for (const node of topology.candidates(block.id)) {
      if (topology.isSelf(node)) continue;
      try {
        const bytes = await peers.read(node, block);
        if (bytes === undefined || !(await isIntact(block, bytes))) throw new Error("it has no intact copy");
        metrics.blockReads.peer.inc();
        return bytes;
      } catch (error) {
        failures.push(`${node.nodeId}: ${(error as Error).message}`);
      }
    }
    const cause = new Error([`block ${pathOf(block)}`, ...failures].join("; "));
    throw storageUnavailable("no reachable member has an intact copy of the content", cause);
  }
}
