/** Creates and wires the components of an etcd-backed cluster node. */
import type { Logger } from "pino";
import type { MemberMonitor } from "../store/etcd/monitor.ts";
import type { Store } from "../store/store.ts";
import { ClockWatch, type AskClock } from "./clock.ts";
import { type EtcdAdmin, MemberDirectory } from "./membership/etcd-admin.ts";
import { Chronicle, EventLog } from "./events/event-log.ts";
import { ElectionRecorder } from "./events/elections.ts";
import { presencePending, RosterKeeper } from "./events/roster.ts";
import { IntegrityChecker } from "./integrity.ts";
import { admittedPrefix, nodesPrefix } from "./keys.ts";
import { Loop } from "../common/loop.ts";
import { Admissions, Promoter } from "./membership/learners.ts";
import { LostMembers, type LostMembersOptions } from "./membership/lost-members.ts";
import { Leadership } from "./membership/leadership.ts";
import { MemberClients } from "./membership/member-clients.ts";
import { Membership, Removal } from "./membership/membership.ts";
import { shownId } from "./membership/members.ts";
import { type RollCall, RollCaller } from "./membership/roll-call.ts";
import { PrefixMirror } from "./prefix-mirror.ts";
import { NodeFailures } from "./presence/node-table.ts";
import { PresenceKeeper } from "./presence/keeper.ts";
import { admissionRecord, presenceRecord, readRecord, type PresenceRecord } from "./presence/records.ts";

export interface EtcdClusterOptions {
  nodeId: string;
  clusterName: string;
  /**
   * What the monitor observes. `member`: the local etcd. `gateway`: the etcd of one of the members. `external`: an
   * externally managed etcd whose members are not nodes.
   */
  kind: "member" | "gateway" | "external";
  /** Client of the local member, or of the members that a gateway uses. The caller must close it. */
  client: EtcdAdmin;
  /** Opens a client for one member. */
  openClient: (clientUrls: readonly string[]) => EtcdAdmin;
  monitor: MemberMonitor;
  store: Store;
  logger: Logger;
  /** Returns this node's current presence record. */
  describe: () => PresenceRecord;
  /** Returns the configured node at a peer address (`host:port`). Used for members that have not started. */
  peerAt: (address: string) => string | undefined;
  /** Reads a peer's clock. Undefined if this node has no join token to authenticate with. */
  askClock?: AskClock | undefined;
  /** Awaited after the intent to transfer leadership is recorded and before the transfer. */
  beforeMove?: ((call: RollCall) => Promise<void>) | undefined;
  now?: () => number;
  /** Timing overrides for tests. */
  timing?: Partial<ClusterTiming>;
}

export interface ClusterTiming {
  /** Default 10 s. */
  presenceTtlMilliseconds: number;
  /** How often every node polls all members. Default 5 s. */
  rollCallMilliseconds: number;
  /** How long other nodes wait before writing an event on the leader's behalf. Default 5 s. */
  graceMilliseconds: number;
  /** How often the leader compares the states of the members. Default 10 min. */
  integrityMilliseconds: number;
  /** How often the leader compares the members with the roster. Default 2 s. */
  rosterMilliseconds: number;
  /** How often the leader checks for learners. Default 500 ms while there are any, otherwise 5 s. */
  promotion: { idle: number; learning: number };
  /** When a member is considered lost. Default: after 10 s without a response, at most once a minute. */
  lost: Pick<LostMembersOptions, "silenceMilliseconds" | "pauseMilliseconds">;
}

const usualTiming: ClusterTiming = {
  presenceTtlMilliseconds: 10_000,
  rollCallMilliseconds: 5_000,
  graceMilliseconds: 5_000,
  integrityMilliseconds: 600_000,
  rosterMilliseconds: 2_000,
  promotion: { idle: 5_000, learning: 500 },
  lost: {},
};

export type ClusterParts = ReturnType<typeof makeClusterParts>;

export function makeClusterParts(options: EtcdClusterOptions) {
  const { nodeId, client, monitor, store, logger, kind, beforeMove, now = Date.now } = options;
  const timing = { ...usualTiming, ...options.timing };
  const onError = (error: unknown): void => {
    logger.warn({ err: error }, "the nodes can't be watched now; what is known of them may be old");
  };
  const admitted = new PrefixMirror({
    store,
    prefix: admittedPrefix,
    parse: (text) => readRecord(admissionRecord, text),
    onChange: () => {
      promoter.wake();
    },
    onError,
  });
  const nodeAt = (address: string): string | undefined =>
    options.peerAt(address) ?? [...admitted.values].find(([, { value }]) => value.address === address)?.[0];
  const directory = new MemberDirectory({ client, nodeAt });
  const nodeOf = (memberId: string): string =>
    directory.current?.members.find(({ id }) => id === memberId)?.nodeId ?? `member-${shownId(memberId)}`;
  const clients = new MemberClients({ open: options.openClient });
  const rollCaller = new RollCaller({ directory, clients, now });
  const hasDuty = (): boolean => {
    if (kind === "gateway") return false;
    if (kind === "external") return [...presence.values.keys()].sort()[0] === nodeId;
    const view = monitor.current;
    return view !== undefined && view.leaderId === view.memberId;
  };
  const events = new EventLog({ store });
  const chronicle = new Chronicle({ log: events, logger, hasDuty, graceMilliseconds: timing.graceMilliseconds });
  const presence: PrefixMirror<PresenceRecord> = new PrefixMirror({
    store,
    prefix: nodesPrefix,
    parse: (text) => readRecord(presenceRecord, text),
    onChange: (change) => {
      failures.note(change);
      if (change.before === undefined) clocks?.wake();
      const pending = presencePending(change, { nodeId, at: new Date(now()) });
      if (pending !== undefined && kind !== "gateway") chronicle.note(pending);
      promoter.wake();
    },
    onError,
  });
  const failures = new NodeFailures({ nodeId, members: () => directory.current?.members });
  const clocks =
    options.askClock === undefined
      ? undefined
      : new ClockWatch({
          peers: () =>
            [...presence.values]
              .filter(([id]) => id !== nodeId)
              .map(([id, { value }]) => ({ nodeId: id, address: value.address })),
          ask: options.askClock,
          now: options.now,
        });
  const keeper = new PresenceKeeper({
    store,
    nodeId,
    describe: options.describe,
    log: logger,
    ttlMilliseconds: timing.presenceTtlMilliseconds,
  });
  const elections = new ElectionRecorder({
    monitor,
    store,
    events,
    nodeId,
    nodeOf: async (memberId) => {
      if (directory.current?.members.some(({ id }) => id === memberId) !== true) await directory.latest();
      return nodeOf(memberId);
    },
    now,
    chronicle: kind === "gateway" ? { note: () => undefined } : chronicle,
    ownMember: kind === "member",
  });
  const roster = new RosterKeeper({
    client,
    directory,
    store,
    events,
    nodeId,
    hasDuty,
    logger,
    now,
    intervalMilliseconds: timing.rosterMilliseconds,
  });
  const integrity = new IntegrityChecker({ client, rollCaller, clients, nodeId, events, chronicle, logger, now });
  const leadership = new Leadership({ nodeId, store, clients, rollCaller, monitor, now, beforeMove });
  const admissions = new Admissions(store, now);
  const removal = new Removal({
    nodeId,
    client,
    clients,
    directory,
    rollCaller,
    leadership,
    admissions,
    presence: keeper,
  });
  const onChange = (): void => {
    promoter.wake();
    rollCalls.wake();
    // The leader would write the event at its next check, but the node that made the change does not rely on that.
    roster.compare().catch(() => {
      roster.wake();
    });
  };
  const lost = new LostMembers({
    nodeId,
    client,
    directory,
    rollCaller,
    store,
    events,
    leads: () => kind === "member" && hasDuty(),
    isPresent: (id) => presence.values.has(id),
    logger,
    onChange,
    now,
    ...timing.lost,
  });
  const membership = new Membership({
    nodeId,
    client,
    directory,
    rollCaller,
    leadership,
    removal,
    admissions,
    onChange,
  });
  const promoter = new Promoter({
    client,
    directory,
    rollCaller,
    admissions,
    removal,
    hasDuty: () => kind === "member" && hasDuty(),
    logger,
    onChange,
    intervalMilliseconds: timing.promotion,
  });
  const rollCalls = new Loop({
    round: async () => {
      await rollCaller.take();
      return timing.rollCallMilliseconds;
    },
    onError: (error, row) => {
      if (row === 1) logger.warn({ err: error }, "the members can't be asked now");
    },
  });
  let startingUp = true;
  const integrityRounds = new Loop({
    round: async () => {
      // Skip the first round: there is nothing new to compare at startup.
      if (!startingUp && hasDuty()) await integrity.check();
      startingUp = false;
      return timing.integrityMilliseconds;
    },
    onError: (error, row) => {
      if (row === 1) logger.warn({ err: error }, "the states of the members can't be compared now");
    },
  });
  const unsubscribe = monitor.subscribe(() => {
    for (const part of [promoter, roster, rollCalls]) part.wake();
  });
  keeper.start();
  const close = async (): Promise<void> => {
    unsubscribe();
    elections.close();
    await keeper.withdraw();
    const parts = [promoter, roster, rollCalls, integrityRounds, chronicle, presence, admitted];
    await Promise.all([...parts, ...(clocks === undefined ? [] : [clocks])].map((part) => part.close()));
    clients.close();
  };
  return {
    admitted,
    presence,
    directory,
    nodeOf,
    clients,
    rollCaller,
    events,
    chronicle,
    keeper,
    elections,
    failures,
    clocks,
    integrity,
    leadership,
    membership,
    lost,
    close,
  };
}
