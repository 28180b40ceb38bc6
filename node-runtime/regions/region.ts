/**
 * A node's controller for standby mode. Every node keeps its own view of the lease. The region's leader changes the region's
 * role, replicates from the primary, and fails over if the primary is gone.
 */
import type { Logger } from "pino";
import { Loop } from "../common/loop.ts";
import type { Store } from "../store/store.ts";
import { Copy } from "./copy.ts";
import { follow } from "./follow.ts";
import type { Drill, PrimaryRecord, RegionStatus } from "./forms.ts";
import type { Instant } from "./lease.ts";
import type { Others } from "./others.ts";
import { setAsideCount } from "./set-aside.ts";
import type { Settings } from "./settings.ts";
import { isCalled, isOwn, type Look, Standing } from "./standing.ts";
import {
  type HeldState,
  putBeat,
  readState,
  StateChangedError,
  stopWrites,
  withLatestBeat,
  writeFenced,
  writeState,
} from "./state.ts";
import { nextRecord, objection } from "./succession.ts";
import type { Witnesses } from "./witnesses.ts";

export interface RegionParts {
  store: Store;
  witnesses: Witnesses;
  others: Others;
  settings: () => Settings;
  /** Whether this node is its region's leader. */
  leads: () => boolean;
  clock: () => Instant;
  log: Logger;
}

const beatMilliseconds = 1_000;
/** Number of forks kept. For a replica that predates them, all differences are saved as unreplicated writes. */
const keptForks = 16;

export class Region {
  readonly parts: RegionParts;
  readonly standing: Standing;
  /** The latest drill, as last read by this node. */
  drill: Drill | null = null;
  #loops: Loop[] = [];
  #following: { epoch: number; stop: AbortController; ended: Promise<void> } | undefined;
  /** The problem that currently blocks the leader. It is logged when it changes. */
  #trouble: string | undefined;

  constructor(parts: RegionParts) {
    this.parts = parts;
    this.standing = new Standing({ ...parts, record: parts.witnesses.primary });
  }

  /** Does not wait: a region starts regardless of the other regions. */
  start(): void {
    const { settings, log } = this.parts;
    const onError = (error: unknown, row: number): void => {
      if (row > 1 || error instanceof StateChangedError) return;
      log.warn({ reason: (error as Error).message }, "the role of this region can't be settled");
    };
    const backoffMilliseconds = { first: 100, most: settings().round };
    this.#loops = [
      new Loop({ round: () => this.#round(), onError, backoffMilliseconds }),
      new Loop({ round: () => this.#beat(), onError, backoffMilliseconds }),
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
    const writable = this.standing.held() === state.revision;
    const position =
      state.role === "primary"
        ? await withLatestBeat(store, state.position && { ...state.position, revision: now })
        : state.position;
    const time = clock().wall;
    return {
      ...{ region: settings().region, role: state.role, life: state.life, writable, position, time },
      reason: failure ?? this.#trouble ?? (this.standing.primarySilent ? "no region renews the primary's lease" : null),
      lag_seconds: writable ? 0 : position && Math.max(0, time - position.beat) / 1000,
      witnessed: failure === undefined,
      primary: record && { region: record.region, epoch: record.epoch },
      set_aside: await setAsideCount(store),
    };
  }

  /** Cancels this region's step-down. Nothing was written in the meantime, so revisions are unchanged. */
  async resume(look: Look): Promise<void> {
    const { state, record } = look;
    if (state.role !== "leaving" || record === null || !isOwn(state, record)) return;
    await this.standing.replace(look, { ...record, epoch: record.epoch + 1 });
  }

  async #round(): Promise<number> {
    const { leads, settings } = this.parts;
    const look = await this.standing.look();
    if (!leads()) {
      this.#trouble = undefined;
      await this.#stopFollowing();
    } else if (await this.#settle(look)) return 0;
    return settings().round;
  }

  /** Reconciles the region's role with the record. @returns whether anything changed */
  async #settle(look: Look): Promise<boolean> {
    const { store, clock, log } = this.parts;
    const { state, record } = look;
    if (record === null) return this.#found(look);
    if (isOwn(state, record)) {
      this.#trouble = undefined;
      if (state.leaving === null || clock().wall < state.leaving.until) return false;
      await this.resume(look);
    } else if (isCalled(state, record)) await this.#promote(record);
    else if (state.role === "standby") {
      if (!look.expired) this.#follow(record, state);
      return look.expired && this.#succeed(look, record);
    } else {
      const standby = { role: "standby", leaving: null } as const;
      await (state.role === "primary" ? stopWrites : writeState)(store, state, standby);
      log.warn({ primary: record.region, epoch: record.epoch }, "this region is a standby now");
    }
    return true;
  }

  /** Elects the first primary only if there never was one. A record lost by the witnesses must not promote that region again. */
  async #found(look: Look): Promise<boolean> {
    const { settings, others } = this.parts;
    const { region, primary, lease } = settings();
    const { state } = look;
    const used = (await others.statuses()).some(({ position }) => position !== null);
    if (used || state.position !== null || state.seeding) {
      this.#say(
        "the witnesses have lost the record of the primary: choose one with quorumkit regions fail-over --force",
      );
      return false;
    }
    if (region === primary) return this.standing.replace(look, nextRecord(null, { ...state, region }, { lease }));
    this.#say(`it waits for ${primary} to be the first primary`);
    return false;
  }

  async #promote(record: PrimaryRecord): Promise<void> {
    const { epoch, shift } = record;
    const { store, clock, log } = this.parts;
    await this.#stopFollowing();
    const { state } = await readState(store);
    if (!isCalled(state, record)) return;
    const copy = await Copy.take(store, state);
    const beat = clock().wall;
    const position = { epoch, life: state.life, revision: 0, shift, beat };
    const forks = [...state.forks, ...(state.position === null ? [] : [state.position])].slice(-keptForks);
    await copy.change({ role: "primary", position, as_of_now: true, shift, forks, leaving: null }, [putBeat(beat)]);
    log.warn({ epoch }, "this region is the primary now");
  }

  /** The primary is gone. It is not contacted, because it has already fenced itself. */
  async #succeed(look: Look, record: PrimaryRecord): Promise<boolean> {
    const { settings, others, store } = this.parts;
    const { region, automated, lease } = settings();
    const statuses = automated ? await others.statuses(record.region) : [];
    const { state } = await readState(store);
    const against = automated ? objection(record, state.position, statuses, settings()) : "automated_failover is off";
    if (against === undefined) return this.standing.replace(look, nextRecord(record, { ...state, region }, { lease }));
    this.#say(`${record.region} is gone, and this region doesn't take over: ${against}`);
    return false;
  }

  #follow({ epoch, region: primary }: PrimaryRecord, state: HeldState): void {
    const { store, others, log, settings } = this.parts;
    if (this.#following !== undefined) {
      if (this.#following.epoch !== epoch) this.#following.stop.abort();
      return;
    }
    if (primary === settings().region) return;
    const stop = new AbortController();
    const mended = (): void => {
      this.#trouble = undefined;
    };
    const ended = follow({
      ...{ store, state, log },
      async *open(position) {
        for await (const lines of others.stream(primary, { epoch, position }, stop.signal)) {
          mended();
          yield lines;
        }
      },
    })
      .catch((error: unknown) => {
        if (stop.signal.aborted || error instanceof StateChangedError) return;
        this.#say(`it can't follow ${primary}: ${(error as Error).message}`);
      })
      .finally(() => (this.#following = undefined));
    this.#following = { epoch, stop, ended };
  }

  async #stopFollowing(): Promise<void> {
    this.#following?.stop.abort();
    await this.#following?.ended;
  }

  async #beat(): Promise<number> {
    const { store, leads, clock } = this.parts;
    const held = this.standing.held();
    if (held !== undefined && leads()) await writeFenced(store, held, [putBeat(clock().wall)]);
    return beatMilliseconds;
  }

  #say(trouble: string): void {
    if (trouble !== this.#trouble) this.parts.log.warn(trouble);
    this.#trouble = trouble;
  }
}
