/** Tracks a region's role on one node: the region's state, the witnesses' record, and the lease. */
import { failoverDelayMilliseconds } from "@quorumkit/schema";
import { Mutex } from "../common/mutex.ts";
import { ApiProblem } from "../http/problem.ts";
import type { WriteOutcome } from "../store/errors.ts";
import type { RegionDeps } from "./region.ts";
import type { Fence } from "./fenced-store.ts";
import type { PrimaryRecord } from "./schemas.ts";
import { elapsed, type Instant, Lease } from "./lease.ts";
import { readSolo } from "./solo.ts";
import { type VersionedState, readState, stateKey } from "./state.ts";

/** The result of one poll. The record is read after the state, so it is never older than the state. */
export interface LeaseView {
  readonly state: VersionedState;
  /** The revision of the region's store. */
  readonly now: number;
  readonly record: PrimaryRecord | null;
  readonly recordRevision: number;
  /** Whether the record's lease has certainly expired. */
  readonly expired: boolean;
}

type RoleTrackerDeps = Pick<RegionDeps, "store" | "witnesses" | "settings" | "clock">;

/** A primary in solo mode. It is known to be the primary for `lease` milliseconds after `since`. */
interface SoloLease {
  readonly region: string;
  readonly since: Instant;
  readonly lease: number;
}

/** Whether the record names this region's incarnation as primary for the epoch in its state. */
export function isOwnRecord(state: VersionedState, record: PrimaryRecord | null): boolean {
  return state.role !== "standby" && record?.life === state.life && record.epoch === state.position?.epoch;
}

/** Whether the record names this region for an epoch that it has not started yet. */
export function isPromotionPending(state: VersionedState, record: PrimaryRecord | null): boolean {
  return record?.life === state.life && record.epoch > (state.position?.epoch ?? 0);
}

export class RoleTracker implements Fence {
  /** Undefined before the first poll. */
  state: VersionedState | undefined;
  record: PrimaryRecord | null = null;
  /** Why the latest poll failed. */
  failure: string | undefined = "it has not contacted the witnesses yet";
  readonly #deps: RoleTrackerDeps;
  readonly #lease = new Lease();
  readonly #mutex = new Mutex();
  #solo: SoloLease | undefined;

  constructor(deps: RoleTrackerDeps) {
    this.#deps = deps;
  }

  /**
   * Polls the state and the record, and renews the lease if it is this region's and no other node has just renewed it. Any
   * node with a quorum can renew, so the lease survives an election within the region.
   * @throws StoreError, CallError
   */
  poll(): Promise<LeaseView> {
    return this.#mutex.runExclusive(async () => {
      try {
        const view = await this.#poll();
        this.failure = undefined;
        return view;
      } catch (error) {
        this.failure = (error as Error).message;
        throw error;
      }
    });
  }

  async #poll(): Promise<LeaseView> {
    const { store, clock, settings } = this.#deps;
    const { state, now } = await readState(store);
    this.#updateState(state);
    const sentAt = clock();
    const { value: record, revision } = await this.#deps.witnesses.primary.read();
    const renewed = this.#lease.recordRead(revision, sentAt, clock(), 2 * settings().round);
    this.record = record;
    const view = { state, now, record, recordRevision: revision, expired: this.#expired };
    if (renewed || record === null || !isOwnRecord(state, record) || state.leaving?.renews === false) return view;
    const beat = state.role === "primary" ? sentAt.wall : record.beat;
    const written = await this.#write({ ...record, revision: now, beat }, revision);
    return { ...view, record: this.record, recordRevision: written ?? revision, expired: false };
  }

  /** Renews this node's lease if its region is in solo mode. It does not wait for a poll, which then only times out. */
  async renewSolo(): Promise<void> {
    const { store, clock, settings } = this.#deps;
    if (this.record !== null) return;
    const since = clock();
    const solo = await readSolo(store);
    if (solo?.phase !== "alone") return;
    this.#updateState((await readState(store)).state);
    this.recordSolo({ region: settings().region, since, lease: solo.lease_ms });
  }

  recordSolo(solo: SoloLease): void {
    this.#solo = solo;
  }

  /** Concurrent reads can complete in any order. */
  #updateState(state: VersionedState): void {
    if (state.life !== this.state?.life || state.revision >= this.state.revision) this.state = state;
  }

  /**
   * Writes the record if it is unchanged since the given poll.
   * @returns whether it was written
   * @throws CallError
   */
  replace({ recordRevision }: LeaseView, record: PrimaryRecord): Promise<boolean> {
    return this.#mutex.runExclusive(async () => (await this.#write(record, recordRevision)) !== undefined);
  }

  async #write(record: PrimaryRecord, revision: number): Promise<number | undefined> {
    const { clock } = this.#deps;
    const sentAt = clock();
    const written = await this.#deps.witnesses.primary.write(record, revision);
    if (written === undefined) return undefined;
    this.#lease.recordWrite(written, sentAt, clock());
    this.record = record;
    return written;
  }

  get #expired(): boolean {
    return this.#lease.unchangedFor >= failoverDelayMilliseconds(this.record?.lease_ms ?? this.#deps.settings().lease);
  }

  /** The primary whose solo lease is still valid, unless the witnesses name a different one. */
  get #soloRegion(): string | undefined {
    const solo = this.#solo;
    if (solo === undefined || elapsed(solo.since, this.#deps.clock()) >= solo.lease) return undefined;
    return this.record === null || this.record.region === solo.region ? solo.region : undefined;
  }

  /** The primary, if it is known to serve without the witnesses. */
  get soloPrimary(): string | undefined {
    return this.record === null ? this.#soloRegion : undefined;
  }

  /** Whether some region has been observed to renew its lease. */
  get primaryAlive(): boolean {
    return this.#recordRenewed || this.#soloRegion !== undefined;
  }

  get #recordRenewed(): boolean {
    return this.record !== null && this.#lease.isValid(this.#deps.clock(), this.record.lease_ms);
  }

  /** Whether no region has been observed to renew for an entire lease. A node that has just started has observed neither. */
  get primarySilent(): boolean {
    return this.record === null ? !this.primaryAlive : this.#lease.unchangedFor >= this.record.lease_ms;
  }

  /**
   * Whether the region should receive stale reads. Without a primary, every standby lags, and if all failed their health
   * checks, DNS would route clients to the lost region too. So lag is ignored if the witnesses confirm that there is none.
   */
  get isFresh(): boolean {
    const position = this.state?.position;
    if (!position) return false;
    if (this.primaryRevision() !== undefined || (this.failure === undefined && this.primarySilent)) return true;
    return this.#deps.clock().wall - position.beat <= this.#deps.settings().lagThreshold;
  }

  primaryRevision(): number | undefined {
    const { state, record } = this;
    if (state?.role !== "primary" || (record !== null && !isOwnRecord(state, record))) return undefined;
    return this.#recordRenewed || this.#soloRegion === this.#deps.settings().region ? state.revision : undefined;
  }

  shift(): number {
    return this.state?.shift ?? 0;
  }

  /**
   * Confirms the role for a read. It also checks the state, because a switchover does not wait for the lease.
   * @throws ApiProblem, StoreError
   */
  async confirm(): Promise<void> {
    const entry = await this.#deps.store.get(stateKey);
    if (entry === null || entry.modRevision !== this.primaryRevision()) throw this.rejection("not-applied");
  }

  rejection(outcome: WriteOutcome): ApiProblem {
    const { region, regions } = this.#deps.settings();
    const primary = regions.find(({ name }) => name === (this.record?.region ?? this.soloPrimary) && name !== region);
    const headers = { connection: "close", "retry-after": "1" };
    if (primary !== undefined && this.primaryAlive && outcome === "not-applied") {
      const detail = `${region} is a standby, and the primary is ${primary.name} (${primary.url}); to read keys from this region, add ?consistency=stale`;
      const members = { outcome, primary: primary.name, primary_url: primary.url };
      return new ApiProblem("not-primary", detail, { headers, members });
    }
    const reason = this.failure === undefined ? "" : ": it cannot determine which region is";
    return new ApiProblem("no-primary", `${region} is not currently the primary${reason}; try again`, {
      headers,
      members: { outcome },
    });
  }
}
