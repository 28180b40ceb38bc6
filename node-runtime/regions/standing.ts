/** Tracks a region's role on one node: the region's state, the witnesses' record, and the lease. */
import { takeOverMilliseconds } from "@quorumkit/schema";
import { Mutex } from "../common/turns.ts";
import { ApiProblem } from "../http/problem.ts";
import type { WriteOutcome } from "../store/errors.ts";
import type { Store } from "../store/store.ts";
import type { Fence } from "./fenced-store.ts";
import type { PrimaryRecord } from "./forms.ts";
import { type Instant, Lease } from "./lease.ts";
import type { Settings } from "./settings.ts";
import { type HeldState, readState, stateKey } from "./state.ts";
import type { WitnessedKey } from "./witnesses.ts";

/** The result of one poll. The record is read after the state, so it is never older than the state. */
export interface Look {
  readonly state: HeldState;
  /** The revision of the region's store. */
  readonly now: number;
  readonly record: PrimaryRecord | null;
  readonly recordRevision: number;
  /** Whether the record's lease has certainly expired. */
  readonly expired: boolean;
}

interface StandingParts {
  store: Store;
  record: WitnessedKey<PrimaryRecord>;
  settings: () => Settings;
  clock: () => Instant;
}

/** Whether the record names this region's incarnation as primary for the epoch in its state. */
export function isOwn(state: HeldState, record: PrimaryRecord | null): boolean {
  return state.role !== "standby" && record?.life === state.life && record.epoch === state.position?.epoch;
}

/** Whether the record names this region for an epoch that it has not started yet. */
export function isCalled(state: HeldState, record: PrimaryRecord | null): boolean {
  return record?.life === state.life && record.epoch > (state.position?.epoch ?? 0);
}

export class Standing implements Fence {
  /** Undefined before the first poll. */
  state: HeldState | undefined;
  record: PrimaryRecord | null = null;
  /** Why the latest poll failed. */
  failure: string | undefined = "it has not asked the witnesses yet";
  readonly #parts: StandingParts;
  readonly #lease = new Lease();
  readonly #turns = new Mutex();

  constructor(parts: StandingParts) {
    this.#parts = parts;
  }

  /**
   * Polls the state and the record, and renews the lease if it is this region's and no other node has just renewed it. Any
   * node with a quorum can renew, so the lease survives an election within the region. @throws StoreError, CallError
   */
  look(): Promise<Look> {
    return this.#turns.runExclusive(async () => {
      try {
        const look = await this.#look();
        this.failure = undefined;
        return look;
      } catch (error) {
        this.failure = (error as Error).message;
        throw error;
      }
    });
  }

  async #look(): Promise<Look> {
    const { store, clock, settings } = this.#parts;
    const { state, now } = await readState(store);
    this.state = state;
    const asked = clock();
    const { value: record, revision } = await this.#parts.record.read();
    const renewed = this.#lease.read(revision, asked, clock(), 2 * settings().round);
    this.record = record;
    const look = { state, now, record, recordRevision: revision, expired: this.#expired };
    if (renewed || record === null || !isOwn(state, record) || state.leaving?.renews === false) return look;
    const beat = state.role === "primary" ? asked.wall : record.beat;
    const written = await this.#write({ ...record, revision: now, beat }, revision);
    return { ...look, record: this.record, recordRevision: written ?? revision, expired: false };
  }

  /**
   * Writes the record if it is unchanged since the given poll.
   * @returns whether it was written
   * @throws CallError
   */
  replace({ recordRevision }: Look, record: PrimaryRecord): Promise<boolean> {
    return this.#turns.runExclusive(async () => (await this.#write(record, recordRevision)) !== undefined);
  }

  async #write(record: PrimaryRecord, revision: number): Promise<number | undefined> {
    const { clock } = this.#parts;
    const asked = clock();
    const written = await this.#parts.record.write(record, revision);
    if (written === undefined) return undefined;
    this.#lease.written(written, asked, clock());
    this.record = record;
    return written;
  }

  get #expired(): boolean {
    return this.#lease.unchangedFor >= takeOverMilliseconds(this.record?.lease_ms ?? this.#parts.settings().lease);
  }

  /** Whether some region has been observed to renew its lease. */
  get primaryAlive(): boolean {
    return this.record !== null && this.#lease.holds(this.#parts.clock(), this.record.lease_ms);
  }

  /** Whether no region has been observed to renew for an entire lease. A node that has just started has observed neither. */
  get primarySilent(): boolean {
    return this.record === null || this.#lease.unchangedFor >= this.record.lease_ms;
  }

  held(): number | undefined {
    const { state } = this;
    return state?.role === "primary" && isOwn(state, this.record) && this.primaryAlive ? state.revision : undefined;
  }

  shift(): number {
    return this.state?.shift ?? 0;
  }

  /**
   * Confirms the role for a read. It also checks the state, because a switchover does not wait for the lease. @throws
   * ApiProblem, StoreError
   */
  async confirm(): Promise<void> {
    const entry = await this.#parts.store.get(stateKey);
    if (entry === null || entry.modRevision !== this.held()) throw this.refusal("not-applied");
  }

  refusal(outcome: WriteOutcome): ApiProblem {
    const { region, regions } = this.#parts.settings();
    const primary = regions.find(({ name }) => name === this.record?.region && name !== region);
    const headers = { connection: "close", "retry-after": "1" };
    if (primary !== undefined && this.primaryAlive && outcome === "not-applied") {
      const detail = `${region} is a standby, and the primary is ${primary.name} (${primary.url}); here keys are read with ?consistency=stale`;
      const members = { outcome, primary: primary.name, primary_url: primary.url };
      return new ApiProblem("not-primary", detail, { headers, members });
    }
    const why = this.failure === undefined ? "" : ": it can't tell who is";
    return new ApiProblem("no-primary", `${region} is not the primary now${why}; try again`, {
      headers,
      members: { outcome },
    });
  }
}
