/** Keeps this member's disk in line with the store: it fetches the blocks that it should have, and drops the others. */
import { setTimeout as delay } from "node:timers/promises";
import { Mutex } from "../../../common/mutex.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { Entry } from "../../../store/store.ts";
import type { WorkloadContext } from "../../workload.ts";
import { type BlockRef, classOf, decodeBlockList, isLive, pathOf } from "../blocks/block.ts";
import type { BlockDirectory } from "../blocks/directory.ts";
import type { Peers } from "../blocks/peers.ts";
import type { Replicas } from "../blocks/replicas.ts";
import type { Topology } from "../blocks/topology.ts";
import { keys, put, read, scan } from "../layout.ts";
import { isKeptHere } from "../placement.ts";
import type { ArtifactSettings } from "../settings.ts";

interface ScrubberDeps extends Pick<WorkloadContext, "nodeId" | "rawStore" | "config" | "log" | "now"> {
  readonly settings: () => ArtifactSettings;
  readonly directory: BlockDirectory;
  readonly replicas: Replicas;
  readonly topology: Topology;
  readonly peers: Pick<Peers, "hasIntactCopy">;
}

export interface ScrubReport {
  blobs: number;
  repaired: number;
  /** Blocks that could not be repaired. */
  missing: number;
  /** Digests of the blobs that they belong to. */
  damaged: string[];
}

/** The last copy of a new block is usually still on its way when the store lists it. */
const settleMilliseconds = 1_000;
const maxReportedBlobs = 100;

export class Scrubber {
  readonly #deps: ScrubberDeps;
  readonly #mutex = new Mutex();
  /** The blocks that could not be repaired, by path. */
  readonly #missing = new Map<string, BlockRef>();
  #retryAt = 0;
  /** The topology for which all blocks were last checked, and the one that was last reported as settled. */
  #checked: string | undefined;
  #reported: string | undefined;
  #scrubbedAt: number | undefined;

  constructor(deps: ScrubberDeps) {
    this.#deps = deps;
  }

  get missing(): number {
    return this.#missing.size;
  }

  /** Milliseconds since the next scrub was due. */
  get overdue(): number {
    const { enabled, interval } = this.#deps.settings().repair;
    return enabled && this.#scrubbedAt !== undefined ? Math.max(0, this.#deps.now() - this.#scrubbedAt - interval) : 0;
  }

  /** Does whatever is due. @throws StoreError */
  async tick(signal: AbortSignal): Promise<void> {
    const { nodeId, rawStore, topology, settings, now } = this.#deps;
    if (!settings().repair.enabled && !topology.isDraining) {
      this.#checked = undefined;
      return;
    }
    this.#scrubbedAt ??= (await read(rawStore, keys.scrubbedAt(nodeId)))?.value ?? 0;
    if (this.#scrubbedAt === 0) await this.#recordScrub();
    // Restoring missing copies is more urgent than verifying the existing ones.
    if (this.#checked !== topology.signature) await this.run(false, signal);
    else if (this.overdue > 0) await this.run(true, signal);
    if (this.#missing.size > 0 && now() >= this.#retryAt) {
      await this.#check([...this.#missing.values()], true, signal);
      this.#retryAt = now() + settings().failureDetection.interval;
    }
    const checked = this.#checked;
    if (this.#missing.size > 0 || checked === undefined || checked === this.#reported) return;
    await rawStore.txn({ then: [put(keys.settled(nodeId), checked)] });
    this.#reported = checked;
  }

  /** Checks all blocks. @param verify whether to read them, or only check that they exist @throws StoreError */
  run(verify: boolean, signal: AbortSignal): Promise<ScrubReport> {
    return this.#mutex.runExclusive(async () => {
      const { rawStore, topology, log } = this.#deps;
      const { signature } = topology;
      const report: ScrubReport = { blobs: 0, repaired: 0, missing: 0, damaged: [] };
      let previous: string | undefined;
      for await (const { entries } of pagesWithPrefix(rawStore, keys.blockLists)) {
        for (const entry of entries) {
          const { id, blocks } = decodeBlockList(entry);
          if (id !== previous) report.blobs += 1;
          previous = id;
          report.repaired += await this.#check(blocks, verify, signal);
        }
      }
      this.#checked = signature;
      if (verify) await this.#recordScrub();
      Object.assign(report, { missing: this.#missing.size, damaged: await this.#findDamagedBlobs() });
      if (report.missing > 0) log.error(report, "some blocks have no intact copy on any reachable member");
      else if (report.repaired > 0) log.info(report, "repaired blocks");
      return report;
    });
  }

  /** Checks each new list of blocks, until the signal aborts. @throws StoreError */
  async follow(signal: AbortSignal): Promise<void> {
    const { rawStore, topology, settings } = this.#deps;
    let isFirst = true;
    for await (const { events } of rawStore.watch({ prefix: keys.blockLists, joined: true, signal })) {
      // Whatever was written before the watch began needs a full check.
      if (isFirst) await this.#mutex.runExclusive(() => Promise.resolve((this.#checked = undefined)));
      isFirst = false;
      const lists: Entry[] = events.flatMap((event) => (event.type === "put" ? [event.entry] : []));
      if (lists.length === 0 || !settings().repair.enabled || topology.members.length < 2) continue;
      await delay(settleMilliseconds, undefined, { signal });
      for (const list of lists) await this.#check(decodeBlockList(list).blocks, false, signal);
    }
  }

  async #recordScrub(): Promise<void> {
    const { nodeId, rawStore, now } = this.#deps;
    const time = now();
    await rawStore.txn({ then: [put(keys.scrubbedAt(nodeId), time)] });
    this.#scrubbedAt = time;
  }

  /** @returns the number of repaired blocks */
  async #check(blocks: readonly BlockRef[], verify: boolean, signal: AbortSignal): Promise<number> {
    const { directory, replicas, topology, config } = this.#deps;
    let repaired = 0;
    for (const [id, ofBlob] of Map.groupBy(blocks, (block) => block.id)) {
      const present = await directory.list(id);
      const isOwner = topology.isOwner(id);
      for (const block of ofBlob) {
        signal.throwIfAborted();
        const isPresent = present.has(block.hash);
        if (!isOwner || !isKeptHere(config(), classOf(id))) {
          this.#missing.delete(pathOf(block));
          if (isPresent && !isOwner) await this.#dropIfSurplus(block);
        } else if (!isPresent || (verify && (await replicas.readLocal(block)) === undefined)) {
          if (await this.#repair(block)) repaired += 1;
        } else if (verify) this.#missing.delete(pathOf(block));
      }
    }
    return repaired;
  }

  async #repair(block: BlockRef): Promise<boolean> {
    const { rawStore, replicas, log } = this.#deps;
    const path = pathOf(block);
    if (!(await isLive(rawStore, block.id))) {
      this.#missing.delete(path);
      return false;
    }
    try {
      await replicas.repair(block);
      this.#missing.delete(path);
      return true;
    } catch (error) {
      if (this.#missing.size === 0)
        log.warn({ err: (error as Error).cause ?? error, block: path }, "could not repair a block");
      this.#missing.set(path, block);
      return false;
    }
  }

  /** With a stable topology, a member gives way only to members that rank higher, so two cannot rely on each other. */
  async #dropIfSurplus(block: BlockRef): Promise<void> {
    const { directory, topology, peers } = this.#deps;
    const owners = topology.owners(block.id);
    if (!topology.isStable || owners.length < topology.factor || owners.some((node) => topology.isSelf(node))) return;
    const copies = await Promise.all(owners.map((node) => peers.hasIntactCopy(node, block).catch(() => false)));
    if (copies.every(Boolean)) await directory.removeFile(pathOf(block));
  }

  async #findDamagedBlobs(): Promise<string[]> {
    const ids = new Set([...this.#missing.values()].map(({ id }) => id));
    const digests: string[] = [];
    if (ids.size === 0) return digests;
    for await (const { suffix, value } of scan(this.#deps.rawStore, keys.blobs)) {
      if (ids.has(value.id) && digests.push(suffix.slice(0, suffix.indexOf("@"))) === maxReportedBlobs) break;
    }
    return digests;
  }
}
