/** Determines how to start etcd, waiting for the peers as long as necessary. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ExponentialBackoff, halfJitterGenerator } from "cockatiel";
import { type NodeConfig, restoreFailure } from "@quorumkit/schema";
import { markerFile } from "@quorumkit/schema/internal/identity.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { EtcdError } from "../../etcd/errors.ts";
import type { EtcdStart } from "../../etcd/plan.ts";
import type { PeerClient } from "../peer-auth/peer-client.ts";
import { createForeignDataError, ForeignDataError } from "../data-ownership.ts";
import { queryPeers, requestJoin, findRestoredReplacement } from "./peer-queries.ts";
import {
  type FormationRecord,
  type LocalData,
  readFormation,
  readMember,
  readLocalData,
  assertNoOtherEngineData,
  restoredPrefix,
  writeFormation,
  writeMember,
} from "./records.ts";
import { decideStart, type PeerResponse } from "./decide.ts";
import type { Formation } from "./formation.ts";
import { admissionVariable, readAdmission, readmit } from "./readmission.ts";
import { isManagedMember, ownPeerUrl, getFormationView, type FormationView } from "./view.ts";

/** The delay between rounds grows from 200–400 ms to 1–2 s. */
const backoff = new ExponentialBackoff({ generator: halfJitterGenerator, initialDelay: 400, maxDelay: 2_000 });
const minDelayMilliseconds = 200;
const restoreRetryMilliseconds = 30_000;

interface FormClusterOptions {
  /** Returns the current config. Peers and join_address may change while the node waits. */
  config: () => NodeConfig;
  /** Undefined for a node without a join token, which has no peers. */
  peers: PeerClient | undefined;
  formation: Formation;
  version: string;
  /** Cancels the wait. */
  signal: AbortSignal;
  /** Called whenever the reasons for waiting change, with one sentence each. An empty list means that the wait is over. */
  onWaiting: (reasons: readonly string[]) => void;
  /** Returns why the node may only join, if it must neither bootstrap nor restore a cluster. Called in every round. */
  checkBootstrap?: () => Promise<string | undefined>;
  /** Fills the empty data directory from a backup, as a single-member cluster. Changes nothing if it rejects. */
  restore?: (option: NonNullable<NodeConfig["restore"]>) => Promise<void>;
  /** Called before a join request, which modifies the target cluster. Rejects if etcd would not be able to start. */
  beforeJoin?: () => Promise<void>;
  /** Milliseconds since the epoch. */
  now?: () => number;
  /** File with the time of the node's admission, which overrides an earlier removal. Default: QUORUMKIT_ADMISSION_FILE. */
  admissionFile?: string | undefined;
}

/**
 * Resolves with etcd's start parameters as soon as they are certain. Every decision is persisted first, so a node that stops
 * at any point reaches the same outcome. Call {@link confirmMember} once etcd is running.
 * @throws ForeignDataError if the directory has a different owner; EtcdError if it is unusable or the node has no address;
 * the abort reason of `signal`
 */
export async function formCluster(options: FormClusterOptions): Promise<EtcdStart> {
  const { config, formation, admissionFile = process.env[admissionVariable] } = options;
  assertFormable(config());
  await assertNoOtherEngineData(config());
  await readmit(config().storage.dataDir, admissionFile);
  formation.setFromDisk(await readLocalData(config().storage));
  const rounds = new FormationRounds(options);
  try {
    for (;;) {
      const start = await rounds.next();
      if (start === undefined) continue;
      options.onWaiting([]);
      return start;
    }
  } finally {
    rounds.close();
  }
}

class FormationRounds {
  readonly #options: FormClusterOptions;
  readonly #stopListening: () => void;
  /** Peers that were unreachable in the last round. */
  #absent = new Set<string>();
  #wake = new AbortController();
  #backoffState: ReturnType<typeof backoff.next> | undefined;
  #lastReasons = "";

  constructor(options: FormClusterOptions) {
    this.#options = options;
    // A request from a previously unreachable peer shows that it is up. Peers that were already up do not wake each other.
    this.#stopListening = options.formation.onPeerRequest((nodeId) => {
      if (this.#absent.delete(nodeId)) this.#wake.abort();
    });
  }

  close(): void {
    this.#stopListening();
  }

  /**
   * Runs one round.
   * @returns the start parameters, or undefined if they are not certain yet
   */
  async next(): Promise<EtcdStart | undefined> {
    const { config, formation, signal, peers, version } = this.#options;
    signal.throwIfAborted();
    const { storage, restore } = config();
    const own = await readLocalData(storage);
    const refusal = await this.#options.checkBootstrap?.();
    const view = getFormationView(config());
    this.#wake = new AbortController();
    const responses = needsPeerResponses(own) && peers !== undefined ? await queryPeers(peers, view, { signal }) : [];
    this.#absent = getUnreachableIds(responses);
    const decision = decideStart({
      own,
      view,
      responses: fillMissingResponses(view, responses),
      restores: restore !== undefined,
      refusal,
    });
    switch (decision.kind) {
      case "foreign":
        throw createForeignDataError(storage.dataDir, decision.differences);
      case "resume":
        if (own.kind === "member" && peers !== undefined) await this.#assertNotReplaced(own, view, peers);
        formation.markStarting("formation" in own ? (own.formation?.formationId ?? null) : null);
        return decision.start;
      case "restore":
        return this.#restore(restore);
      case "bootstrap":
        formation.markStarting("formation" in own ? (own.formation?.formationId ?? null) : null);
        return { initialCluster: decision.initialCluster, state: "new" };
      case "prepare": {
        const start: EtcdStart = { initialCluster: decision.initialCluster, state: "new" };
        const record = this.#createRecord(view, decision.formationId, start);
        await writeFormation(storage.dataDir, record);
        formation.setFromDisk({ kind: "prepared", formation: record });
        this.#backoffState = undefined;
        return undefined;
      }
      case "join": {
        if (peers === undefined) throw new Error("this node cannot join a cluster without a join token");
        await this.#options.beforeJoin?.();
        const joinParameters = { view, peerUrl: ownPeerUrl(config()), version };
        let joined = await requestJoin(peers, decision.through, joinParameters, signal);
        if (joined.kind === "refused" && joined.idTaken && decision.knownByMajority) {
          joined = await requestJoin(peers, decision.through, { ...joinParameters, dataLost: true }, signal);
        }
        if (joined.kind === "refused") return this.#waitFor(joined.reasons);
        await writeFormation(storage.dataDir, this.#createRecord(view, null, joined.start));
        formation.markStarting(null);
        return joined.start;
      }
      case "wait":
        return this.#waitFor(decision.reasons);
    }
  }

  /** A node with peers stays up after a failed restore, so that its readiness check shows the cause and a reload can fix it. */
  async #restore(option: NodeConfig["restore"]): Promise<undefined> {
    const { config, formation, restore, signal, onWaiting } = this.#options;
    if (option === undefined || restore === undefined) throw new Error("this node cannot restore a backup");
    const attemptedConfig = config();
    try {
      await restore(option);
      formation.setFromDisk(await readLocalData(attemptedConfig.storage));
    } catch (error) {
      if (signal.aborted || attemptedConfig.cluster.peers.length === 0) throw error;
      this.#lastReasons = `${restoreFailure}${getErrorMessage(error)}`;
      onWaiting([this.#lastReasons]);
      for (
        let waited = 0;
        waited < restoreRetryMilliseconds && config() === attemptedConfig;
        waited += minDelayMilliseconds
      ) {
        await delay(minDelayMilliseconds, undefined, { signal });
      }
    }
    return undefined;
  }

  /** @throws ForeignDataError */
  async #assertNotReplaced(
    { member, formation }: Extract<LocalData, { kind: "member" }>,
    view: FormationView,
    peers: PeerClient,
  ): Promise<void> {
    if (formation?.formationId?.startsWith(restoredPrefix) === true) return;
    const { config, signal } = this.#options;
    const other = await findRestoredReplacement(peers, view, member, signal);
    if (other === undefined) return;
    const { dataDir } = config().storage;
    throw new ForeignDataError(
      `${dataDir} contains data of cluster ${view.cluster} from before the restore on ${other}: move the directory away, so that this node copies the restored state`,
    );
  }

  #createRecord(
    { cluster, nodeId, system }: FormationView,
    formationId: string | null,
    start: EtcdStart,
  ): FormationRecord {
    const { now = Date.now } = this.#options;
    return { cluster, nodeId, system, formationId, start, at: new Date(now()).toISOString() };
  }

  async #waitFor(reasons: readonly string[]): Promise<undefined> {
    const { signal, onWaiting } = this.#options;
    const joinedReasons = reasons.join("\n");
    if (joinedReasons !== this.#lastReasons) {
      this.#lastReasons = joinedReasons;
      onWaiting(reasons);
    }
    this.#backoffState = this.#backoffState === undefined ? backoff.next() : this.#backoffState.next(undefined);
    await delay(minDelayMilliseconds, undefined, { signal });
    const rest = this.#backoffState.duration - minDelayMilliseconds;
    const either = AbortSignal.any([signal, this.#wake.signal]);
    if (rest > 0) await delay(rest, undefined, { signal: either }).catch(() => undefined);
    signal.throwIfAborted();
    if (this.#wake.signal.aborted) this.#backoffState = undefined;
    return undefined;
  }
}

interface RunningMember {
  clusterId: string;
  memberId: string;
  /** As for {@link formCluster}. */
  admissionFile?: string | undefined;
  now?: () => number;
}

/**
 * Records the data's owner once etcd is running and has reported its ids. Also records the current admission as used, so
 * that it cannot override a removal that the node learns of later.
 * @throws ForeignDataError if etcd runs on another cluster's data; EtcdError if the directory is not writable
 */
export async function confirmMember(
  { node, cluster, system, storage }: NodeConfig,
  formation: Formation,
  { clusterId, memberId, admissionFile = process.env[admissionVariable], now = Date.now }: RunningMember,
): Promise<void> {
  const [before, formationRecord, admittedAt] = await Promise.all([
    readMember(storage.dataDir),
    readFormation(storage.dataDir),
    tryReadAdmissionTime(admissionFile),
  ]);
  if (before !== undefined && before.clusterId !== clusterId) {
    throw createForeignDataError(storage.dataDir, [
      `its etcd belongs to cluster ${clusterId}, but member.json has ${before.clusterId}`,
    ]);
  }
  if (before?.memberId === memberId) {
    const hasNewAdmission = admittedAt !== undefined && admittedAt !== before.admittedAt;
    if (hasNewAdmission) await writeMember(storage.dataDir, { ...before, admittedAt });
  } else {
    await writeMember(storage.dataDir, {
      cluster: cluster.name,
      nodeId: node.id,
      system,
      clusterId,
      memberId,
      origin: formationRecord?.start.state === "new" ? "founded" : "joined",
      at: new Date(now()).toISOString(),
      admittedAt,
      removedAt: null,
    });
  }
  formation.markRunning(clusterId);
}

/** Returns undefined if the file is missing or unreadable, because a member does not need it. */
async function tryReadAdmissionTime(path: string | undefined): Promise<string | undefined> {
  if (path === undefined || path === "") return undefined;
  const admittedAt = await readAdmission(path).catch(() => undefined);
  return admittedAt === undefined ? undefined : new Date(admittedAt).toISOString();
}

/**
 * Records that the node is no longer a member. It will not rejoin automatically, and any earlier intent to bootstrap is
 * void.
 * @throws EtcdError if the directory is not writable
 */
export async function markRemoved(dataDirectory: string, formation: Formation, now: number): Promise<void> {
  const [member, formationRecord] = await Promise.all([readMember(dataDirectory), readFormation(dataDirectory)]);
  const removedAt = new Date(now).toISOString();
  if (member !== undefined) {
    if (member.removedAt === null) await writeMember(dataDirectory, { ...member, removedAt });
  } else if (formationRecord !== undefined) {
    const { cluster, nodeId, system, at, start } = formationRecord;
    // The node was removed before its etcd reported its ids.
    const ids = { clusterId: formation.status.clusterId ?? "0", memberId: "0" };
    const origin = start.state === "new" ? "founded" : "joined";
    await writeMember(dataDirectory, { cluster, nodeId, system, ...ids, origin, at, removedAt });
  }
  // The node may be added again after the cluster has got a new identity.
  await rm(join(dataDirectory, markerFile), { force: true });
  formation.markRemoved();
}

function assertFormable(config: NodeConfig): void {
  if (!isManagedMember(config)) throw new Error("only members with a managed etcd can bootstrap or join a cluster");
  const { hostname } = new URL(ownPeerUrl(config));
  if (hostname !== "0.0.0.0" && hostname !== "[::]") return;
  throw new EtcdError(
    "etcd-config-refused",
    `node.address: other nodes cannot reach this node at ${hostname}. Set it to this host's name or IP address`,
  );
}

function needsPeerResponses({ kind }: LocalData): boolean {
  return kind !== "member" && kind !== "started" && kind !== "removed";
}

function getUnreachableIds(responses: readonly PeerResponse[]): Set<string> {
  return new Set(responses.filter(({ outcome }) => outcome.kind === "unreachable").map(({ id }) => id));
}

/** Treats peers that were not queried as unreachable, so that none is omitted. */
function fillMissingResponses({ peers }: FormationView, responses: readonly PeerResponse[]): PeerResponse[] {
  return peers.map(
    ({ id, apiUrl }) =>
      responses.find((response) => response.id === id) ?? {
        id,
        apiUrl,
        outcome: { kind: "unreachable", detail: "this node has no join token to authenticate with" },
      },
  );
}
