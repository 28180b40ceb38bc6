/** Keeps this member's disk in line with the store: it fetches the blocks that it should have, and drops the others. */
import { setTimeout as delay } from "node:timers/promises";
import { Mutex } from "../../../common/mutex.ts";
import { getPrefixEnd } from "../../../store/keys.ts";
import { pagesBetween } from "../../../store/pages.ts";
import type { Entry } from "../../../store/store.ts";
import type { WorkloadContext } from "../../workload.ts";
import { type BlockRef, classOf, decodeBlockList, pathOf } from "../blocks/block.ts";
import type { BlockDirectory } from "../blocks/directory.ts";
import type { Peers } from "../blocks/peers.ts";
import type { Replicas } from "../blocks/replicas.ts";
import type { Topology } from "../blocks/topology.ts";
import { keys, put, read, remove, scan, type ScrubRecord } from "../layout.ts";
import { isExpectedHere } from "../placement.ts";
import type { ArtifactSettings } from "../settings.ts";
import type { Repairer } from "./repairer.ts";

interface ScrubberDeps extends Pick<WorkloadContext, "nodeId" | "rawStore" | "config" | "log" | "now"> {
  readonly settings: () => ArtifactSettings;
  readonly directory: BlockDirectory;
  readonly replicas: Replicas;
  readonly repairer: Repairer;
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
/** A periodic scrub pauses this often, to store its position and to let more urgent repairs run. */
const sliceMilliseconds = 10_000;

export class Scrubber {
  readonly #deps: ScrubberDeps;
  readonly #mutex = new Mutex();
  #retryAt = 0;
  /** The topology for which all blocks were last checked. */
  #checked: string | undefined;
  /** The value of `keys.settled`; null if it has been removed. */
  #reported: string | null | undefined;
  #record: ScrubRecord | undefined;

  constructor(deps: ScrubberDeps) {
    this.#deps = deps;
  }

  get missing(): number {
    return this.#deps.repairer.missing.size;
  }

  /** Milliseconds since the next scrub was due. */
  get overdue(): number {
    const { enabled, interval } = this.#deps.settings().repair;
    return enabled && this.#record !== undefined
      ? Math.max(0, this.#deps.now() - this.#record.finishedAt - interval)
      : 0;
  }

  /** Does whatever is due. @returns 0 if there is more to do @throws StoreError */
  async tick(signal: AbortSignal): Promise<0 | undefined> {
    const { nodeId, rawStore, topology, repairer, settings, now } = this.#deps;
    await repairer.publish();
    if (!settings().repair.enabled && !topology.isDraining()) return (this.#checked = undefined);
    this.#record ??= (await read(rawStore, keys.scrub(nodeId)))?.value;
    if (this.#record === undefined) await this.#save({ finishedAt: now() });
    // With few copies, a corrupted one must not count when a member leaves.
    if (this.#checked !== topology.signature) await this.run(topology.isDraining() && topology.factor < 3, signal);
    else if (this.overdue > 0) await this.#scrubSlice(signal);
    if (this.missing > 0 && now() >= this.#retryAt) {
      await this.#check(repairer.oldest, true, signal);
      this.#retryAt = now() + settings().failureDetection.interval;
    }
    const settled = this.missing === 0 && this.#checked === topology.signature ? topology.membership : null;
    const key = keys.settled(nodeId);
    if (settled !== this.#reported) await rawStore.txn({ then: [settled === null ? remove(key) : put(key, settled)] });
    this.#reported = settled;
    return this.overdue > 0 ? 0 : undefined;
  }

  /** Checks all blocks. @param verify whether to read them, or only check that they exist @throws StoreError */
  run(verify: boolean, signal: AbortSignal): Promise<ScrubReport> {
    return this.#mutex.runExclusive(async () => {
      const { topology, log, now } = this.#deps;
      const { signature } = topology;
      const report: ScrubReport = { blobs: 0, repaired: 0, missing: 0, damaged: [] };
      let previous: string | undefined;
      for await (const { id, blocks } of this.#listFrom(keys.blockLists)) {
        if (id !== previous) report.blobs += 1;
        previous = id;
        report.repaired += await this.#check(blocks, verify, signal);
      }
      this.#checked = signature;
      if (verify) await this.#save({ finishedAt: now() });
      Object.assign(report, { missing: this.missing, damaged: await this.#findDamagedBlobs() });
      if (report.missing > 0) log.error(report, "some blocks could not be repaired");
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

  async #scrubSlice(signal: AbortSignal): Promise<void> {
    const { finishedAt = 0, cursor = keys.blockLists } = this.#record ?? {};
    const end = performance.now() + sliceMilliseconds;
    for await (const { key, blocks } of this.#listFrom(cursor)) {
      await this.#check(blocks, true, signal);
      if (performance.now() > end) return this.#save({ finishedAt, cursor: `${key}\0` });
    }
    return this.#save({ finishedAt: this.#deps.now() });
  }

  async *#listFrom(start: string): AsyncGenerator<{ key: string; id: string; blocks: BlockRef[] }, void> {
    for await (const { entries } of pagesBetween(this.#deps.rawStore, start, getPrefixEnd(keys.blockLists) ?? "")) {
      for (const entry of entries) yield { key: entry.key, ...decodeBlockList(entry) };
    }
  }

  async #save(record: ScrubRecord): Promise<void> {
    await this.#deps.rawStore.txn({ then: [put(keys.scrub(this.#deps.nodeId), record)] });
    this.#record = record;
  }

  /** @returns the number of repaired blocks */
  async #check(blocks: readonly BlockRef[], verify: boolean, signal: AbortSignal): Promise<number> {
    const { directory, replicas, repairer, topology, config } = this.#deps;
    let repaired = 0;
    for (const [id, ofBlob] of Map.groupBy(blocks, (block) => block.id)) {
      const present = await directory.list(id);
      const isOwner = topology.isOwner(id);
      for (const block of ofBlob) {
        signal.throwIfAborted();
        const isPresent = present.has(block.hash);
        if (!isOwner || !isExpectedHere(config(), classOf(id))) {
          repairer.forget(block);
          if (isPresent && !isOwner) await this.#dropIfSurplus(block);
        } else if (!isPresent || (verify && !(await replicas.hasLocal(block)))) {
          if (await repairer.repair(block, signal)) repaired += 1;
        } else if (verify) repairer.forget(block);
      }
    }
    return repaired;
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
    const ids = new Set([...this.#deps.repairer.missing.values()].map(({ id }) => id));
    const digests: string[] = [];
    if (ids.size === 0) return digests;
    for await (const { suffix, value } of scan(this.#deps.rawStore, keys.blobs)) {
      if (ids.has(value.id) && digests.push(suffix.slice(0, suffix.indexOf("@"))) === maxReportedBlobs) break;
    }
    return digests;
  }
}
