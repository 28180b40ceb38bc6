/** Keeps this member's disk in line with the store: it fetches the blocks that it should have, and drops the others. */
import { setTimeout as delay } from "node:timers/promises";
import * as z from "zod";
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import { forEachConcurrently } from "../../../common/concurrently.ts";
import { Mutex } from "../../../common/mutex.ts";
import { getPrefixEnd } from "../../../store/keys.ts";
import { pagesBetween } from "../../../store/pages.ts";
import type { ArtifactContext } from "../context.ts";
import { type BlockRef, classOf, decodeBlockList, isLive, pathOf } from "../blocks/block.ts";
import type { BlockDirectory } from "../blocks/directory.ts";
import type { Peers } from "../blocks/peers.ts";
import { keys, put, read, remove, scan, type ScrubRecord } from "../layout.ts";
import { isExpectedHere } from "../placement.ts";
import type { Repairer } from "./repairer.ts";

interface ScrubberDeps extends ArtifactContext {
  readonly directory: BlockDirectory;
  readonly repairer: Repairer;
  readonly peers: Pick<Peers, "hasIntactCopy">;
}

export const scrubReport = z.object({
  blobs: z.int(),
  repaired: z.int(),
  missing: z.int().describe("Blocks that could not be repaired"),
  damaged: z.array(z.string()).describe("Digests of up to 100 blobs with such blocks"),
});
type ScrubReport = z.output<typeof scrubReport>;

/** The last copy of a new block is usually still on its way when the store lists it. */
const settleMilliseconds = 1_000;
/** Each holds a block in memory. A periodic scrub is not urgent, and reads one block at a time. */
const concurrentRepairs = 8;
/** Small blobs have one block each, so several are repaired together. */
const batchBlocks = 256;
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
  /** Whether new blocks are being watched. */
  #isFollowing = false;
  /** The `Topology.share` whose absent blocks have been counted. */
  #counted: string | undefined;
  /** Absent blocks that the full check and the watch have yet to fetch. */
  readonly #pending = { check: 0, watch: 0 };
  #progress = 0;

  constructor(deps: ScrubberDeps) {
    this.#deps = deps;
  }

  get missing(): number {
    return this.#deps.repairer.missing.size;
  }

  /** The blocks that this member lacks and can still get. */
  get backlog(): Pick<Redundancy, "missingCopies" | "progress"> {
    const { topology, repairer } = this.#deps;
    const failed = repairer.missing.size - repairer.lost;
    // A single member has no peer to catch up with.
    if (topology.members.length === 1) return { missingCopies: failed };
    const isKnown = this.#isFollowing && this.#counted === topology.share;
    return {
      missingCopies: isKnown ? this.#pending.check + this.#pending.watch + failed : null,
      ...(this.#checked !== topology.signature && { progress: this.#progress }),
    };
  }

  /** Milliseconds since the next scrub was due. */
  get overdue(): number {
    const { enabled, interval } = this.#deps.settings().repair;
    return enabled && this.#record !== undefined
      ? Math.max(0, this.#deps.now() - this.#record.finishedAt - interval)
      : 0;
  }

  /**
   * Does whatever is due.
   * @returns 0 if there is more to do
   * @throws StoreError
   */
  async tick(signal: AbortSignal): Promise<0 | undefined> {
    const { nodeId, rawStore, topology, repairer, settings, now } = this.#deps;
    // A full store rejects these writes, which must not keep the member from catching up.
    const published = repairer.publish().then(() => this.#reportSettled());
    await published.catch(() => undefined);
    if (!this.#isFollowing || (!settings().repair.enabled && topology.members.length < 2))
      return published.then(() => undefined);
    // With few copies, a corrupted one must not count when a member leaves that could still replace it.
    const isLeaving = topology.members.some((member) => member.isReachable && topology.isDraining(member.nodeId));
    const verify = isLeaving && Math.min(topology.factor, topology.active.length) < 3;
    if (this.#checked !== topology.signature || this.#counted !== topology.share) await this.run(verify, signal);
    if (this.missing > 0 && now() >= this.#retryAt) {
      await this.#check(repairer.oldest, true, signal);
      this.#retryAt = now() + settings().failureDetection.interval;
    }
    await published;
    await this.#reportSettled();
    this.#record ??= (await read(rawStore, keys.scrub(nodeId)))?.value;
    if (this.#record === undefined) await this.#save({ finishedAt: now() });
    if (this.overdue > 0) await this.#scrubSlice(signal);
    return this.overdue > 0 ? 0 : undefined;
  }

  /** Tells a drain whether this member has all of its blocks. The first call withdraws the report of an earlier process. */
  async #reportSettled(): Promise<void> {
    const { nodeId, rawStore, topology } = this.#deps;
    const isSettled = this.backlog.missingCopies === 0 && this.#checked === topology.signature;
    const key = keys.settled(nodeId);
    const settled = isSettled ? topology.membership : null;
    if (settled !== this.#reported) await rawStore.txn({ then: [settled === null ? remove(key) : put(key, settled)] });
    this.#reported = settled;
  }

  /**
   * Checks all blocks.
   * @param verify whether to read them, or only check that they exist
   * @throws StoreError
   */
  run(verify: boolean, signal: AbortSignal): Promise<ScrubReport> {
    return this.#mutex.runExclusive(async () => {
      const { topology, log, now } = this.#deps;
      const { signature, share } = topology;
      if (this.#counted !== share) {
        let absent = 0;
        for await (const { blocks } of this.#listFrom(keys.blockLists)) {
          absent += await this.#countAbsent(blocks, signal);
          this.#progress += blocks.length;
        }
        this.#pending.check = absent;
        this.#counted = share;
        // If this check is interrupted, the next tick must finish it.
        this.#checked = undefined;
      }
      const report: ScrubReport = { blobs: 0, repaired: 0, missing: 0, damaged: [] };
      let previous: string | undefined;
      const batch: BlockRef[] = [];
      for await (const { id, blocks } of this.#listFrom(keys.blockLists)) {
        if (id !== previous) report.blobs += 1;
        previous = id;
        if (batch.push(...blocks) >= batchBlocks)
          report.repaired += await this.#check(batch.splice(0), verify, signal, "check");
      }
      report.repaired += await this.#check(batch, verify, signal, "check");
      this.#pending.check = 0;
      this.#checked = signature;
      if (verify) await this.#save({ finishedAt: now() });
      Object.assign(report, { missing: this.missing, damaged: await this.#findCorruptedBlobs() });
      if (report.missing > 0) log.error(report, "some blocks could not be repaired");
      else if (report.repaired > 0) log.info(report, "repaired blocks");
      return report;
    });
  }

  /**
   * Checks each new list of blocks, until the signal aborts.
   * @throws StoreError
   */
  async follow(signal: AbortSignal): Promise<void> {
    const { rawStore, topology } = this.#deps;
    try {
      for await (const { events } of rawStore.watch({ prefix: keys.blockLists, joined: true, signal })) {
        // Whatever was written before the watch began needs a full check.
        if (!this.#isFollowing) await this.#mutex.runExclusive(() => Promise.resolve((this.#counted = undefined)));
        this.#isFollowing = true;
        if (topology.members.length < 2) continue;
        const blocks = events.flatMap((event) => (event.type === "put" ? decodeBlockList(event.entry).blocks : []));
        if (blocks.length === 0) continue;
        await delay(settleMilliseconds, undefined, { signal });
        this.#pending.watch = await this.#countAbsent(blocks, signal);
        await this.#check(blocks, false, signal, "watch");
        this.#pending.watch = 0;
      }
    } finally {
      this.#isFollowing = false;
      this.#pending.watch = 0;
    }
  }

  /** Omits the blocks that the repairer already counts. */
  async #countAbsent(blocks: readonly BlockRef[], signal: AbortSignal): Promise<number> {
    const { rawStore, directory, repairer, topology, config } = this.#deps;
    let count = 0;
    for (const [id, ofBlob] of Map.groupBy(blocks, (block) => block.id)) {
      signal.throwIfAborted();
      if (!topology.isOwner(id) || !isExpectedHere(config(), classOf(id))) continue;
      const present = await directory.list(id);
      const absent = ofBlob.filter((block) => !present.has(block.hash) && !repairer.missing.has(pathOf(block)));
      if (absent.length > 0 && (await isLive(rawStore, id))) count += absent.length;
    }
    return count;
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

  /**
   * @param backlog the count that includes these blocks
   * @returns the number of repaired blocks
   */
  async #check(
    blocks: readonly BlockRef[],
    verify: boolean,
    signal: AbortSignal,
    backlog?: "check" | "watch",
  ): Promise<number> {
    const { directory, replicas, repairer, topology, config } = this.#deps;
    let repaired = 0;
    async function* locate(): AsyncGenerator<{ block: BlockRef; isPresent: boolean; isOwner: boolean }> {
      for (const [id, ofBlob] of Map.groupBy(blocks, (block) => block.id)) {
        const present = await directory.list(id);
        const isOwner = topology.isOwner(id);
        for (const block of ofBlob) yield { block, isPresent: present.has(block.hash), isOwner };
      }
    }
    const concurrency = backlog === undefined ? 1 : concurrentRepairs;
    await forEachConcurrently(locate(), concurrency, async ({ block, isPresent, isOwner }) => {
      signal.throwIfAborted();
      if (backlog === "check") this.#progress += 1;
      if (!isOwner || !isExpectedHere(config(), classOf(block.id))) {
        repairer.forget(block);
        if (isPresent && !isOwner) await this.#dropIfSurplus(block);
      } else if (!isPresent || (verify && !(await replicas.hasLocal(block)))) {
        if (!(await repairer.repair(block, signal))) return;
        repaired += 1;
        // The block may not have been counted, so only the end of the check proves that none is left.
        if (backlog !== undefined && this.#pending[backlog] > 1) this.#pending[backlog] -= 1;
      } else if (verify) repairer.forget(block);
    });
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

  async #findCorruptedBlobs(): Promise<string[]> {
    const ids = new Set([...this.#deps.repairer.missing.values()].map(({ id }) => id));
    const digests: string[] = [];
    if (ids.size === 0) return digests;
    for await (const { suffix, value } of scan(this.#deps.rawStore, keys.blobs)) {
      if (ids.has(value.id) && digests.push(suffix.slice(0, suffix.indexOf("@"))) === maxReportedBlobs) break;
    }
    return digests;
  }
}
