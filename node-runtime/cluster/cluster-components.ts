/** Creates and wires the components of an etcd-backed cluster node. */
import type { Logger } from "pino";
import type { MemberMonitor } from "../store/etcd/monitor.ts";
import type { Store } from "../store/store.ts";
import { Loop } from "../common/loop.ts";
import { ClockSkewMonitor, type QueryPeerClock } from "./clock-skew.ts";
import { type EtcdAdmin, MemberDirectory } from "./membership/etcd-admin.ts";
import { EventRecorder, EventLog } from "./events/event-log.ts";
import { ElectionRecorder } from "./events/elections.ts";
import { toPresenceEvent, RosterReconciler } from "./events/roster.ts";
import { IntegrityChecker } from "./integrity.ts";
import { admittedPrefix, nodesPrefix } from "./keys.ts";
import { Admissions, LearnerPromoter } from "./membership/learners.ts";
import { LostMembers, type LostMembersOptions } from "./membership/lost-members.ts";
import { LeadershipTransferer } from "./membership/leadership.ts";
import { MemberClients } from "./membership/member-clients.ts";
import { Membership, MemberRemover } from "./membership/membership.ts";
import { formatEtcdId } from "./membership/members.ts";
import { type MemberStatusPoll, MemberStatusPoller } from "./membership/member-status-poll.ts";
import { PrefixMirror } from "./prefix-mirror.ts";
import { NodeFailureCounter } from "./presence/node-table.ts";
import { PresencePublisher } from "./presence/publisher.ts";
import { admissionRecord, presenceRecord, parseRecord, type PresenceRecord } from "./presence/records.ts";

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
  openClient: (clientUrls: readonly string[]) => EtcdAdmin;
  monitor: MemberMonitor;
  store: Store;
  logger: Logger;
  getPresence: () => PresenceRecord;
  /** Returns the configured node at a peer address (`host:port`). Used for members that have not started. */
  peerAt: (address: string) => string | undefined;
  /** Reads a peer's clock. Undefined if this node has no join token to authenticate with. */
  queryClock?: QueryPeerClock | undefined;
  /** Awaited after the intent to transfer leadership is recorded and before the transfer. */
  beforeTransfer?: ((poll: MemberStatusPoll) => Promise<void>) | undefined;
  /** Moves the workload's data off a member before its removal. */
  drain?: ((nodeId: string) => Promise<void>) | undefined;
  now?: () => number;
  /** Timing overrides for tests. */
  timing?: Partial<ClusterTiming>;
}

export interface ClusterTiming {
  /** Default 10 s. */
  presenceTtlMilliseconds: number;
  /** How often every node polls all members. Default 5 s. */
  pollIntervalMilliseconds: number;
  /** How long other nodes wait before writing an event on the leader's behalf. Default 5 s. */
  graceMilliseconds: number;
  /** How often the leader compares the states of the members. Default 10 min. */
  integrityMilliseconds: number;
  /** How often the leader compares the members with the roster. Default 2 s. */
  rosterMilliseconds: number;
  /** How often the leader checks for learners. Default 500 ms while there are any, otherwise 5 s. */
  promotion: { idle: number; learning: number };
  /** When a member is considered lost. Default: after 10 s without a response, at most once a minute. */
  lost: Pick<LostMembersOptions, "unresponsiveMilliseconds" | "cooldownMilliseconds">;
}

const defaultTiming: ClusterTiming = {
  presenceTtlMilliseconds: 10_000,
  pollIntervalMilliseconds: 5_000,
  graceMilliseconds: 5_000,
  integrityMilliseconds: 600_000,
  rosterMilliseconds: 2_000,
  promotion: { idle: 5_000, learning: 500 },
  lost: {},
};

export type ClusterComponents = ReturnType<typeof createClusterComponents>;

export function createClusterComponents(options: EtcdClusterOptions) {
  const { nodeId, client, monitor, store, logger, kind, beforeTransfer, now = Date.now } = options;
  const timing = { ...defaultTiming, ...options.timing };
  const onError = (error: unknown): void => {
    logger.warn({ err: error }, "cannot watch the node list; it may be stale");
  };
  const admitted = new PrefixMirror({
    store,
    prefix: admittedPrefix,
    parse: (text) => parseRecord(admissionRecord, text),
    onChange: () => {
      promoter.wake();
    },
    onError,
  });
  const nodeAt = (address: string): string | undefined =>
    options.peerAt(address) ?? [...admitted.values].find(([, { value }]) => value.address === address)?.[0];
  const directory = new MemberDirectory({ client, nodeAt });
  const getNodeId = (memberId: string): string =>
    directory.current?.members.find(({ id }) => id === memberId)?.nodeId ?? `member-${formatEtcdId(memberId)}`;
  const clients = new MemberClients({ open: options.openClient });
  const poller = new MemberStatusPoller({ directory, clients, now });
  const isEventWriter = (): boolean => {
    if (kind === "gateway") return false;
    if (kind === "external") return [...presence.values.keys()].sort()[0] === nodeId;
    const view = monitor.current;
    return view !== undefined && view.leaderId === view.memberId;
  };
  const events = new EventLog({ store });
  const recorder = new EventRecorder({
    log: events,
    logger,
    isEventWriter,
    graceMilliseconds: timing.graceMilliseconds,
  });
  const presence: PrefixMirror<PresenceRecord> = new PrefixMirror({
    store,
    prefix: nodesPrefix,
    parse: (text) => parseRecord(presenceRecord, text),
    onChange: (change) => {
      failures.observe(change);
      if (change.before === undefined) clocks?.wake();
      const pending = toPresenceEvent(change, { nodeId, at: new Date(now()) });
      if (pending !== undefined && kind !== "gateway") recorder.enqueue(pending);
      promoter.wake();
    },
    onError,
  });
  const failures = new NodeFailureCounter({ nodeId, members: () => directory.current?.members });
  const clocks =
    options.queryClock === undefined
      ? undefined
      : new ClockSkewMonitor({
          peers: () =>
            [...presence.values]
              .filter(([id]) => id !== nodeId)
              .map(([id, { value }]) => ({ nodeId: id, address: value.address })),
          queryClock: options.queryClock,
          now: options.now,
        });
  const publisher = new PresencePublisher({
    store,
    nodeId,
    getPresence: options.getPresence,
    log: logger,
    ttlMilliseconds: timing.presenceTtlMilliseconds,
  });
  const elections = new ElectionRecorder({
    monitor,
    store,
    events,
    nodeId,
    getNodeId: async (memberId) => {
      if (directory.current?.members.some(({ id }) => id === memberId) !== true) await directory.latest();
      return getNodeId(memberId);
    },
    now,
    recorder: kind === "gateway" ? { enqueue: () => undefined } : recorder,
    ownMember: kind === "member",
  });
  const roster = new RosterReconciler({
    client,
    directory,
    store,
    events,
    nodeId,
    isEventWriter,
    logger,
    now,
    intervalMilliseconds: timing.rosterMilliseconds,
  });
  const integrity = new IntegrityChecker({ client, poller, clients, nodeId, events, recorder, logger, now });
  const leadership = new LeadershipTransferer({ nodeId, store, clients, poller, monitor, now, beforeTransfer });
  const admissions = new Admissions(store, now);
  const removal = new MemberRemover({
    nodeId,
    client,
    clients,
    directory,
    poller,
    leadership,
    admissions,
    presence: publisher,
    drain: options.drain,
  });
  const onChange = (): void => {
    promoter.wake();
    memberPollLoop.wake();
    // The leader would write the event at its next check, but the node that made the change does not rely on that.
    roster.reconcile().catch(() => {
      roster.wake();
    });
  };
  const lost = new LostMembers({
    nodeId,
    client,
    directory,
    poller,
    store,
    events,
    isLeader: () => kind === "member" && isEventWriter(),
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
    poller,
    leadership,
    removal,
    admissions,
    onChange,
  });
  const promoter = new LearnerPromoter({
    client,
    directory,
    poller,
    admissions,
    removal,
    isEventWriter: () => kind === "member" && isEventWriter(),
    logger,
    onChange,
    intervalMilliseconds: timing.promotion,
  });
  const memberPollLoop = new Loop({
    round: async () => {
      await poller.poll();
      return timing.pollIntervalMilliseconds;
    },
    onError: (error, consecutiveFailures) => {
      if (consecutiveFailures === 1) logger.warn({ err: error }, "cannot poll the members");
    },
  });
  let startingUp = true;
  const integrityLoop = new Loop({
    round: async () => {
      // Skip the first round: there is nothing new to compare at startup.
      if (!startingUp && isEventWriter()) await integrity.check();
      startingUp = false;
      return timing.integrityMilliseconds;
    },
    onError: (error, consecutiveFailures) => {
      if (consecutiveFailures === 1) logger.warn({ err: error }, "cannot run the integrity check");
    },
  });
  const unsubscribe = monitor.subscribe(() => {
    for (const component of [promoter, roster, memberPollLoop]) component.wake();
  });
  publisher.start();
  const close = async (): Promise<void> => {
    unsubscribe();
    elections.close();
    await publisher.withdraw();
    const components = [promoter, roster, memberPollLoop, integrityLoop, recorder, presence, admitted];
    await Promise.all([...components, ...(clocks === undefined ? [] : [clocks])].map((component) => component.close()));
    clients.close();
  };
  return {
    admitted,
    presence,
    directory,
    nodeOf: getNodeId,
    clients,
    poller,
    events,
    recorder,
    publisher,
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
