/**
 * Rejects new data before etcd reaches its quota. At the quota, etcd rejects all puts and leases, which deletions and the
 * cluster itself need too.
 */
import { setTimeout as delay } from "node:timers/promises";
import { usableQuotaShare } from "@quorumkit/schema/internal/quota.ts";
import { StoreFullError } from "../errors.ts";
import { addsData, type GrowthRestrictions } from "../growth.ts";
import type { Entry, Operation, PutOperation, StoreStatus, TxnRequest, TxnResult } from "../store.ts";
import { createUnavailableError } from "./failures.ts";
import type { MemberMonitor, MemberView } from "./monitor.ts";

/** Between two polls, a node may fill this share of the free quota. Other nodes write at the same time. */
const burstShare = 1 / 8;
/** etcd updates its size when it commits to its database, at this interval. */
const commitMilliseconds = 100;
/** Values that may grow in a full store, such as records that get results, may use only a part of the reserve. */
const updateShare = 0.88;
/** Enough for a change of status. */
const negligibleGrowthBytes = 640;

export function getCapacity(view: MemberView): Pick<StoreStatus, "capacityBytes" | "capacityShare"> {
  const capacityBytes = view.quotaBytes * usableQuotaShare;
  return capacityBytes > 0 ? { capacityBytes, capacityShare: view.sizeInUseBytes / capacityBytes } : {};
}

export function isAtSizeLimit(view: MemberView): boolean {
  return (getCapacity(view).capacityShare ?? 0) >= 1;
}

export function createSizeLimitError({ quotaBytes }: MemberView): StoreFullError {
  return new StoreFullError(quotaBytes, `${usableQuotaShare * 100}% of etcd's quota`);
}

interface SizeLimitOptions {
  readonly additions: GrowthRestrictions;
  readonly monitor: Pick<MemberMonitor, "current" | "poll">;
  readonly get: (key: string) => Promise<Entry | null>;
  readonly commit: (request: TxnRequest, bytes: number) => Promise<TxnResult>;
  readonly requestTimeoutMilliseconds: number;
}

export class SizeLimit {
  readonly #options: SizeLimitOptions;
  #view: MemberView | undefined;
  /** Admitted bytes that `#view` does not include. */
  #unmeasuredBytes = 0;
  #inFlightBytes = 0;
  #measuring: Promise<void> | undefined;

  constructor(options: SizeLimitOptions) {
    this.#options = options;
  }

  /** @throws StoreFullError, and the errors of `commit` */
  async submit(request: TxnRequest, bytes: number): Promise<TxnResult> {
    const { additions, monitor, commit, requestTimeoutMilliseconds } = this.#options;
    const prefixes = [...additions.keys, ...(additions.updates ?? [])];
    const isRestricted = (operation: Operation): operation is PutOperation =>
      operation.operation === "put" && prefixes.some((prefix) => operation.key.startsWith(prefix));
    const puts = [...(request.then ?? []), ...(request.else ?? [])].filter(isRestricted);
    if (puts.length === 0 || request.ignoresSizeLimit === true) return commit(request, bytes);
    const deadline = performance.now() + requestTimeoutMilliseconds;
    for (let view = monitor.current; view !== undefined && view.quotaBytes > 0; view = monitor.current) {
      if (isAtSizeLimit(view)) {
        const grows = await Promise.all(puts.map(this.#grows.bind(this, view)));
        if (grows.includes(true)) throw createSizeLimitError(view);
      }
      if (this.#reserve(view, bytes)) break;
      if (performance.now() > deadline) {
        throw createUnavailableError("writes arrive too fast for the rest of etcd's quota", "not-applied");
      }
      await (this.#measuring ??= this.#measure());
    }
    this.#inFlightBytes += bytes;
    try {
      return await commit(request, bytes);
    } finally {
      this.#inFlightBytes -= bytes;
    }
  }

  async #grows({ sizeInUseBytes, quotaBytes }: MemberView, put: PutOperation): Promise<boolean> {
    const before = await this.#options.get(put.key);
    if (addsData(this.#options.additions, put, before)) return true;
    const growth = Buffer.byteLength(put.value) - Buffer.byteLength(before?.value ?? "");
    return growth > negligibleGrowthBytes && sizeInUseBytes >= quotaBytes * updateShare;
  }

  #reserve(view: MemberView, bytes: number): boolean {
    if (view !== this.#view) {
      this.#view = view;
      this.#unmeasuredBytes = this.#inFlightBytes;
    }
    const budget = (view.quotaBytes - view.sizeInUseBytes) * burstShare;
    if (this.#unmeasuredBytes > 0 && this.#unmeasuredBytes + bytes > budget) return false;
    this.#unmeasuredBytes += bytes;
    return true;
  }

  async #measure(): Promise<void> {
    await delay(commitMilliseconds);
    await this.#options.monitor.poll();
    this.#measuring = undefined;
  }
}
