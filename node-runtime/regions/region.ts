/**
 * A node's controller for standby mode. Every node keeps its own view of the lease. The region's leader changes the region's
 * role, replicates from the primary, and fails over if the primary is gone.
 */
import type { Logger } from "pino";
import { Loop } from "../common/loop.ts";
import { withTimeout } from "../common/phases.ts";
import type { Store } from "../store/store.ts";
import type { AfterReplication, ReplicationBatch } from "../workloads/workload.ts";
import { Bootstrap } from "./bootstrap.ts";
import { CallError } from "./http-client.ts";
import type { Markers } from "./markers.ts";
import { endSolo, readSolo } from "./solo.ts";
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
  markers: Markers;
  settings: () => RegionSettings;
  /** Whether this node is its region's leader. */
  isLeader: () => boolean;
  clock: () => Instant;
  log: Logger;
  beforeReplication?: (batch: ReplicationBatch) => Promise<AfterReplication> | undefined;
}

const beatMilliseconds = 1_000;
const firstStepMilliseconds = 10_000;
/** Number of forks kept. For a replica that predates them, all differences are saved as unreplicated writes. */
const maxForks = 16;

export class Region {
  readonly deps: RegionDeps;
  readonly roleTracker: RoleTracker;
  readonly bootstrap: Bootstrap;
  /** The latest drill, as last read by this node. */
  drill: Drill | null = null;
  #loops: Loop[] = [];
  #following: { epoch: number; stop: AbortController; ended: Promise<void> } | undefined;
  /** The problem that currently blocks the leader. It is logged when it changes. */
  #problem: string | undefined;
  #soloEnded = false;

  constructor(deps: RegionDeps) {
    this.deps = deps;
    this.roleTracker = new RoleTracker(deps);
    this.bootstrap = new Bootstrap(deps, this.roleTracker);
  }

  /** Waits briefly for the region's role, so that a node of the primary accepts writes as soon as it is ready. */
  async start(): Promise<void> {
    const { settings, log } = this.deps;
    const { roleTracker } = this;
    await withTimeout(roleTracker.poll(), settings().timeout).catch(() => undefined);
    // The node starts even without a role, regardless of the other regions.
    if (roleTracker.record === null && roleTracker.state?.role === "standby")
      await withTimeout(this.bootstrap.step(undefined), firstStepMilliseconds).catch(() => undefined);
    await withTimeout(roleTracker.renewSolo(), settings().timeout).catch(() => undefined);
    const onError = (error: unknown, consecutiveFailures: number): void => {
      if (consecutiveFailures > 1 || error instanceof StateChangedError) return;
      log.warn({ reason: (error as Error).message }, "cannot determine the role of this region");
    };
    const backoffMilliseconds = { initial: 100, max: settings().round };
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
    const { store, settings, clock } = this.deps;
    const { state, now } = await readState(store);
    const { record, failure, soloPrimary } = this.roleTracker;
    const alone = record === null && (await readSolo(store)) !== undefined;
    const writable = this.roleTracker.primaryRevision() === state.revision;
    const position =
      state.role === "primary"
        ? await withLatestHeartbeat(store, state.position && { ...state.position, revision: now })
        : state.position;
    const time = clock().wall;
    return {
      region: settings().region,
      role: state.role,
      life: state.life,
      writable,
      position,
      time,
      alone,
      failover_armed: record !== null,
      reason: this.#describeProblem() ?? null,
      lag_seconds: writable ? 0 : position && Math.max(0, time - position.beat) / 1000,
      witnessed: failure === undefined,
      primary: record === null ? toSoloPrimary(soloPrimary) : { region: record.region, epoch: record.epoch },
      set_aside: await readUnreplicatedCount(store),
    };
  }

  #describeProblem(): string | undefined {
    const { record, failure, soloPrimary, primarySilent } = this.roleTracker;
    const waiting = record === null ? this.bootstrap.reason : undefined;
    // The witnesses are not expected to respond while the primary is alone.
    if (soloPrimary !== undefined) return waiting ?? this.#problem;
    return (
      waiting ?? failure ?? this.#problem ?? (primarySilent ? "no region is renewing the primary's lease" : undefined)
    );
  }

  /** Cancels this region's step-down. Nothing was written in the meantime, so revisions are unchanged. */
  async resume(view: LeaseView): Promise<void> {
    const { state, record } = view;
    if (state.role !== "leaving" || record === null || !isOwnRecord(state, record)) return;
    await this.roleTracker.replace(view, { ...record, epoch: record.epoch + 1 });
  }

  async #round(): Promise<number> {
    const { isLeader, settings } = this.deps;
    const view = await this.roleTracker.poll().catch((error: unknown) => {
      if (!(error instanceof CallError) || this.roleTracker.record !== null) throw error;
    });
    if (!isLeader()) {
      this.#problem = undefined;
      await this.#stopFollowing();
    }
    const changed = view?.record
      ? isLeader() && (await this.#reconcile(view, view.record))
      : await this.#reconcileWithoutRecord(view ?? undefined);
    return changed ? 0 : settings().round;
  }

  /**
   * Standbys replicate from a primary in solo mode too.
   * @returns whether anything changed
   */
  async #reconcileWithoutRecord(view: LeaseView | undefined): Promise<boolean> {
    this.#soloEnded = false;
    if (await this.bootstrap.step(view)) return true;
    const primary = toSoloPrimary(this.roleTracker.soloPrimary);
    if (primary === null && view === undefined)
      throw new CallError(this.roleTracker.failure ?? "the witnesses do not respond");
    const { state } = await readState(this.deps.store);
    if (primary !== null && state.role === "standby" && this.deps.isLeader()) this.#follow(primary, state);
    return false;
  }

  /**
   * Reconciles the region's role with the record.
   * @returns whether anything changed
   */
  async #reconcile(view: LeaseView, record: PrimaryRecord): Promise<boolean> {
    const { store, clock, log } = this.deps;
    const { state } = view;
    if (!this.#soloEnded && (await readSolo(store)) !== undefined) await endSolo(store);
    this.#soloEnded = true;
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

  async #promote(record: PrimaryRecord): Promise<void> {
    const { epoch, shift } = record;
    const { store, clock, log } = this.deps;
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
    const { settings, others, store } = this.deps;
    const { region, automated, lease } = settings();
    const statuses = automated ? await others.statuses(record.region) : [];
    const { state } = await readState(store);
    const blocker = automated
      ? findPromotionBlocker(record, state.position, statuses, settings())
      : "automated_failover is off";
    if (blocker === undefined)
      return this.roleTracker.replace(view, nextRecord(record, { ...state, region }, { lease }));
    this.#reportProblem(`${record.region} is down, and this region is not promoted: ${blocker}`);
    return false;
  }

  #follow({ epoch, region: primary }: Pick<PrimaryRecord, "epoch" | "region">, state: VersionedState): void {
    const { store, others, log, settings } = this.deps;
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
      store,
      state,
      log,
      prepare: (changes) =>
        this.deps.beforeReplication?.({ changes, download: (path) => others.download(primary, path, stop.signal) }),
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
    const { store, isLeader, clock } = this.deps;
    await this.roleTracker.renewSolo();
    const held = this.roleTracker.primaryRevision();
    if (held !== undefined && isLeader()) await writeFenced(store, held, [putHeartbeat(clock().wall)]);
    return beatMilliseconds;
  }

  #reportProblem(problem: string): void {
    if (problem !== this.#problem) this.deps.log.warn(problem);
    this.#problem = problem;
  }
}

function toSoloPrimary(region: string | undefined): RegionStatus["primary"] {
  return region === undefined ? null : { region, epoch: 1 };
}
