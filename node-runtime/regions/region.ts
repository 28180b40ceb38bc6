/**
 * A node's controller for standby mode. Every node keeps its own view of the lease. The region's leader changes the region's
 * role, replicates from the primary, and fails over if the primary is gone.
 */
import type { Logger } from "pino";
import { Loop } from "../common/loop.ts";
import type { Store } from "../store/store.ts";
import type { AfterReplication, ReplicationBatch } from "../workloads/workload.ts";
import { ReplicaWriter } from "./replica-writer.ts";
import { follow } from "./follow.ts";
import type { Drill, PrimaryRecord, RegionStatus } from "./schemas.ts";
import type { Instant } from "./lease.ts";
import type { RemoteRegions } from "./remote-regions.ts";
import { readUnreplicatedCount } from "./unreplicated-writes.ts";
import type { RegionSettings } from "./settings.ts";
import { isPromotionPending, isOwnRecord, type LeaseView, RoleTracker } from "./role-tracker.ts";
import {
  type VersionedState,
  putHeartbeat,
  readState,
  StateChangedError,
  stopWrites,
  withLatestHeartbeat,
  writeFenced,
  writeState,
} from "./state.ts";
import { nextRecord, findPromotionBlocker } from "./promotion.ts";
import type { Witnesses } from "./witnesses.ts";

export interface RegionDeps {
  store: Store;
  witnesses: Witnesses;
  others: RemoteRegions;
  settings: () => RegionSettings;
  /** Whether this node is its region's leader. */
  isLeader: () => boolean;
  clock: () => Instant;
  log: Logger;
  beforeReplication?: (batch: ReplicationBatch) => Promise<AfterReplication> | undefined;
}

const beatMilliseconds = 1_000;
/** Number of forks kept. For a replica that predates them, all differences are saved as unreplicated writes. */
const maxForks = 16;

export class Region {
  readonly parts: RegionDeps;
  readonly standing: RoleTracker;
  /** The latest drill, as last read by this node. */
  drill: Drill | null = null;
  #loops: Loop[] = [];
  #following: { epoch: number; stop: AbortController; ended: Promise<void> } | undefined;
  /** The problem that currently blocks the leader. It is logged when it changes. */
  #problem: string | undefined;

  constructor(parts: RegionDeps) {
    this.parts = parts;
    this.standing = new RoleTracker({ ...parts, record: parts.witnesses.primary });
  }

  /** Does not wait: a region starts regardless of the other regions. */
  start(): void {
    const { settings, log } = this.parts;
    const onError = (error: unknown, consecutiveFailures: number): void => {
      if (consecutiveFailures > 1 || error instanceof StateChangedError) return;
      log.warn({ reason: (error as Error).message }, "cannot determine the role of this region");
    };
    const backoffMilliseconds = { first: 100, most: settings().round };
    this.#loops = [
      new Loop({ round: () => this.#round(), onError, backoffMilliseconds }),
      new Loop({ round: () => this.#heartbeat(), onError, backoffMilliseconds }),
    ];
  }

  async close(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.close()));
    await this.#stopFollowing();
  }

  /** @throws StoreError if the region has no quorum */
  async status(): Promise<RegionStatus> {
    const { store, settings, clock } = this.parts;
    const { state, now } = await readState(store);
    const { record, failure } = this.standing;
    const writable = this.standing.primaryRevision() === state.revision;
    const position =
      state.role === "primary"
        ? await withLatestHeartbeat(store, state.position && { ...state.position, revision: now })
        : state.position;
    const time = clock().wall;
    return {
      ...{ region: settings().region, role: state.role, life: state.life, writable, position, time },
      reason:
        failure ?? this.#problem ?? (this.standing.primarySilent ? "no region is renewing the primary's lease" : null),
      lag_seconds: writable ? 0 : position && Math.max(0, time - position.beat) / 1000,
      witnessed: failure === undefined,
      primary: record && { region: record.region, epoch: record.epoch },
      set_aside: await readUnreplicatedCount(store),
    };
  }

  /** Cancels this region's step-down. Nothing was written in the meantime, so revisions are unchanged. */
  async resume(view: LeaseView): Promise<void> {
    const { state, record } = view;
    if (state.role !== "leaving" || record === null || !isOwnRecord(state, record)) return;
    await this.standing.replace(view, { ...record, epoch: record.epoch + 1 });
  }

  async #round(): Promise<number> {
    const { isLeader, settings } = this.parts;
    const view = await this.standing.poll();
    if (!isLeader()) {
      this.#problem = undefined;
      await this.#stopFollowing();
    } else if (await this.#reconcile(view)) return 0;
    return settings().round;
  }

  /** Reconciles the region's role with the record. @returns whether anything changed */
  async #reconcile(view: LeaseView): Promise<boolean> {
    const { store, clock, log } = this.parts;
    const { state, record } = view;
    if (record === null) return this.#bootstrap(view);
    if (isOwnRecord(state, record)) {
      this.#problem = undefined;
      if (state.leaving === null || clock().wall < state.leaving.until) return false;
      await this.resume(view);
    } else if (isPromotionPending(state, record)) await this.#promote(record);
    else if (state.role === "standby") {
      if (!view.expired) this.#follow(record, state);
      return view.expired && this.#failOver(view, record);
    } else {
      const standby = { role: "standby", leaving: null } as const;
      await (state.role === "primary" ? stopWrites : writeState)(store, state, standby);
      log.warn({ primary: record.region, epoch: record.epoch }, "this region is now a standby");
    }
    return true;
  }

  /** Elects the first primary only if there never was one. A record lost by the witnesses must not promote that region again. */
  async #bootstrap(view: LeaseView): Promise<boolean> {
    const { settings, others } = this.parts;
    const { region, primary, lease } = settings();
    const { state } = view;
    const used = (await others.statuses()).some(({ position }) => position !== null);
    if (used || state.position !== null || state.seeding) {
      this.#reportProblem(
        "the witnesses have lost the record of the primary: choose one with quorumkit regions fail-over --force",
      );
      return false;
    }
    if (region === primary) return this.standing.replace(view, nextRecord(null, { ...state, region }, { lease }));
    this.#reportProblem(`it is waiting for ${primary} to become the initial primary`);
    return false;
  }

  async #promote(record: PrimaryRecord): Promise<void> {
    const { epoch, shift } = record;
    const { store, clock, log } = this.parts;
    await this.#stopFollowing();
    const { state } = await readState(store);
    if (!isPromotionPending(state, record)) return;
    const replica = await ReplicaWriter.acquire(store, state);
    const beat = clock().wall;
    const position = { epoch, life: state.life, revision: 0, shift, beat };
    const forks = [...state.forks, ...(state.position === null ? [] : [state.position])].slice(-maxForks);
    await replica.updateState({ role: "primary", position, as_of_now: true, shift, forks, leaving: null }, [
      putHeartbeat(beat),
    ]);
    log.warn({ epoch }, "this region is now the primary");
  }

  /** The primary is gone. It is not contacted, because it has already fenced itself. */
  async #failOver(view: LeaseView, record: PrimaryRecord): Promise<boolean> {
    const { settings, others, store } = this.parts;
    const { region, automated, lease } = settings();
    const statuses = automated ? await others.statuses(record.region) : [];
    const { state } = await readState(store);
    const objectionReason = automated
      ? findPromotionBlocker(record, state.position, statuses, settings())
      : "automated_failover is off";
    if (objectionReason === undefined)
      return this.standing.replace(view, nextRecord(record, { ...state, region }, { lease }));
    this.#reportProblem(`${record.region} is down, and this region is not promoted: ${objectionReason}`);
    return false;
  }

  #follow({ epoch, region: primary }: PrimaryRecord, state: VersionedState): void {
    const { store, others, log, settings } = this.parts;
    if (this.#following !== undefined) {
      if (this.#following.epoch !== epoch) this.#following.stop.abort();
      return;
    }
    if (primary === settings().region) return;
    const stop = new AbortController();
    const clearProblem = (): void => {
      this.#problem = undefined;
    };
    const ended = follow({
      ...{ store, state, log },
      prepare: (changes) =>
        this.parts.beforeReplication?.({ changes, download: (path) => others.download(primary, path, stop.signal) }),
      async *open(position) {
        for await (const lines of others.stream(primary, { epoch, position }, stop.signal)) {
          clearProblem();
          yield lines;
        }
      },
    })
      .catch((error: unknown) => {
        if (stop.signal.aborted || error instanceof StateChangedError) return;
        this.#reportProblem(`it cannot replicate from ${primary}: ${(error as Error).message}`);
      })
      .finally(() => (this.#following = undefined));
    this.#following = { epoch, stop, ended };
  }

  async #stopFollowing(): Promise<void> {
    this.#following?.stop.abort();
    await this.#following?.ended;
  }

  async #heartbeat(): Promise<number> {
    const { store, isLeader, clock } = this.parts;
    const held = this.standing.primaryRevision();
    if (held !== undefined && isLeader()) await writeFenced(store, held, [putHeartbeat(clock().wall)]);
    return beatMilliseconds;
  }

  #reportProblem(problem: string): void {
    if (problem !== this.#problem) this.parts.log.warn(problem);
    this.#problem = problem;
  }
}
