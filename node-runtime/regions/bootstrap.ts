/** Chooses a cluster's first primary, and later hands it over to the witnesses. See solo.ts for why that is safe. */
import { readOriginRevision } from "../backup/identity.ts";
import type { Store } from "../store/store.ts";
import type { Evidence } from "./markers.ts";
import type { RegionDeps } from "./region.ts";
import { replicatedPages } from "./replicated-keys.ts";
import type { LeaseView, RoleTracker } from "./role-tracker.ts";
import { type Position, sameSource } from "./schemas.ts";
import { readSolo, type Solo, startFirstEpoch, startJoining } from "./solo.ts";
import { readState, type VersionedState } from "./state.ts";

const bucketCheckMilliseconds = 5_000;

const lostRecord =
  "the witnesses have lost the record of the primary: choose one with quorumkit regions fail-over --force";

export class Bootstrap {
  /** Why the witnesses have no record yet. */
  reason: string | undefined;
  readonly #deps: RegionDeps;
  readonly #roleTracker: RoleTracker;
  #evidence: { value: Evidence; at: number } | undefined;
  #hasServed: Promise<boolean> | undefined;
  #witnessesUpSince: number | undefined;

  constructor(deps: RegionDeps, roleTracker: RoleTracker) {
    this.#deps = deps;
    this.#roleTracker = roleTracker;
  }

  /**
   * Runs on every node for as long as it has seen no record. Any node may start the first epoch, because in a rolling update
   * that adds regions, the leader is replaced last.
   * @param view undefined if the witnesses do not respond
   * @returns whether anything changed
   */
  async step(view: LeaseView | undefined): Promise<boolean> {
    const { store, settings, others, clock } = this.#deps;
    const { region, primary, lease } = settings();
    const { state } = await readState(store);
    const solo = await readSolo(store);
    if (solo !== undefined) return this.#handOver(solo, state, view);
    const since = clock();
    const statuses = await others.statuses();
    const source = statuses.find(({ alone, position }) => alone && position && canFollow(state, position));
    if (source !== undefined) {
      this.#roleTracker.recordSolo({ region: source.region, since, lease });
      return this.#wait(undefined);
    }
    // In these cases, the problem is that this node cannot read the record yet.
    const isUsed = hasHistory(state) || statuses.some(({ position }) => position !== null);
    if (statuses.some(({ writable }) => writable) || (view === undefined && (isUsed || region !== primary)))
      return this.#wait(undefined);
    // A record that the witnesses have lost must not promote the first region again.
    if (isUsed) return this.#wait(lostRecord);
    if (region !== primary) return this.#wait(`it is waiting for ${primary} to become the initial primary`);
    const blocker = view === undefined ? await this.#findSoloBlocker() : undefined;
    if (blocker !== undefined) return this.#wait(blocker);
    await this.#start(state, view === undefined ? "alone" : "joining");
    return true;
  }

  /**
   * Starts solo mode at the operator's request.
   * @param force overrides the evidence in the buckets
   */
  async startSolo(force: boolean): Promise<void> {
    const { store, settings, others, markers } = this.#deps;
    const { region, primary } = settings();
    if (region !== primary) throw new Error(`only ${primary}, which has role: primary, can be the initial primary`);
    const { record } = await this.#roleTracker.poll().catch(() => this.#roleTracker);
    const { state } = await readState(store);
    if (state.role !== "standby") throw new Error(`${region} is already the primary`);
    const copy = (await others.statuses()).find(({ position }) => position !== null)?.region;
    if (record !== null || hasHistory(state) || copy !== undefined)
      throw new Error(
        `this cluster has already had a primary, and ${copy ?? record?.region ?? region} has its data. Fix: see quorumkit regions status`,
      );
    const evidence = await markers.findOtherRegions();
    if (evidence.kind === "found" && !force)
      throw new Error(
        `another region has been deployed (${evidence.detail}) and may be the primary. Fix: restore the connection to it, or pass --force if all other regions have been destroyed`,
      );
    await this.#start(state, "alone");
  }

  async #start(state: VersionedState, phase: Solo["phase"]): Promise<void> {
    const { store, settings, clock, log } = this.#deps;
    await startFirstEpoch(store, state, { phase, lease_ms: settings().lease }, clock().wall);
    log.warn({ epoch: 1, alone: phase === "alone" }, "this region is now the primary");
    this.reason = undefined;
    await this.#roleTracker.renewSolo();
  }

  /** Returns why this region must wait for the witnesses, or undefined if no other region can be the primary. */
  async #findSoloBlocker(): Promise<string | undefined> {
    // A cluster that was already accepting writes is no additional primary.
    this.#hasServed ??= hasServed(this.#deps.store).catch((error: unknown) => {
      this.#hasServed = undefined;
      throw error;
    });
    if (await this.#hasServed) return undefined;
    const evidence = await this.#checkBuckets();
    if (evidence.kind === "none") return undefined;
    return evidence.kind === "found"
      ? `it is waiting for the witnesses, because another region has been deployed and may be the primary (${evidence.detail})`
      : `it cannot rule out that another region is the primary: ${evidence.detail}. Fix: deploy the other regions, or if none has ever been deployed, run quorumkit regions bootstrap`;
  }

  async #handOver(solo: Solo, state: VersionedState, view: LeaseView | undefined): Promise<boolean> {
    const { store, settings, isLeader, log } = this.#deps;
    if (view === undefined) {
      this.#witnessesUpSince = undefined;
      return this.#wait("it is waiting for the witnesses of all three regions");
    }
    const blocker = solo.phase === "alone" ? await this.#findHandOverBlocker(solo) : undefined;
    if (blocker !== undefined || !isLeader() || state.role !== "primary" || state.position === null)
      return this.#wait(blocker);
    await startJoining(store, solo);
    const { epoch, life, shift, beat } = state.position;
    const record = { epoch, life, shift, beat, region: settings().region, revision: view.now, lease_ms: solo.lease_ms };
    if (await this.#roleTracker.replace(view, record))
      log.info("the witnesses have recorded this region as the primary");
    return true;
  }

  /** After the handover, writes depend on the witnesses, so all of them must have been up for an entire lease. */
  async #findHandOverBlocker({ lease_ms: lease }: Solo): Promise<string | undefined> {
    const { witnesses, clock } = this.#deps;
    const down = (await witnesses.probe()).filter(({ up }) => !up).map(({ url }) => url);
    this.#witnessesUpSince = down.length > 0 ? undefined : (this.#witnessesUpSince ?? clock().steady);
    if (this.#witnessesUpSince === undefined) return `it cannot reach the witness ${down.join(" and ")}`;
    if (clock().steady - this.#witnessesUpSince < lease) return "the witnesses have only just become reachable";
    // If this region were recreated after a failover, it would again find no evidence, and become a second primary.
    return (await this.#checkBuckets()).kind === "none"
      ? "no other region has written to its backup bucket yet; check their backups"
      : undefined;
  }

  async #checkBuckets(): Promise<Evidence> {
    const { markers, clock } = this.#deps;
    const last = this.#evidence;
    if (last && (last.value.kind === "found" || clock().steady - last.at < bucketCheckMilliseconds)) return last.value;
    this.#evidence = { value: await markers.findOtherRegions(), at: clock().steady };
    return this.#evidence.value;
  }

  #wait(reason: string | undefined): false {
    if (reason !== undefined && reason !== this.reason) this.#deps.log.warn(reason);
    this.reason = reason;
    return false;
  }
}

function hasHistory({ position, seeding }: VersionedState): boolean {
  return position !== null || seeding;
}

/** Without the witnesses' decision, a region never replaces the data of a different primary. */
function canFollow({ role, position }: VersionedState, source: Position): boolean {
  return role === "standby" && (position === null || sameSource(position, source));
}

/** Whether clients wrote to a store without a history. A region would have rejected that, and a restore does not count. */
async function hasServed(store: Store): Promise<boolean> {
  const restoredAt = await readOriginRevision(store);
  for await (const { entries } of replicatedPages(store))
    if (entries.some(({ modRevision }) => modRevision > restoredAt)) return true;
  return false;
}
