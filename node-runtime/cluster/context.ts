/** What the components of an etcd-backed cluster share: its clients, its view of the nodes, and its event log. */
import { EventEmitter } from "node:events";
import type { Logger } from "pino";
import type { MemberMonitor } from "../store/etcd/monitor.ts";
import type { Store } from "../store/store.ts";
import { Admissions } from "./membership/learners.ts";
import { type EtcdAdmin, MemberDirectory } from "./membership/etcd-admin.ts";
import { EventLog, EventRecorder } from "./events/event-log.ts";
import { MemberClients } from "./membership/member-clients.ts";
import { type MemberStatusPoll, MemberStatusPoller } from "./membership/member-status-poll.ts";
import { type MirrorChange, PrefixMirror } from "./prefix-mirror.ts";
import { PresencePublisher } from "./presence/publisher.ts";
import { admissionRecord, parseRecord, presenceRecord, type PresenceRecord } from "./presence/records.ts";
import type { QueryPeerClock } from "./clock-skew.ts";
import { admittedPrefix, nodesPrefix } from "./keys.ts";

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

const defaultTiming = {
  presenceTtlMilliseconds: 10_000,
  /** How often every node polls all members. */
  pollIntervalMilliseconds: 5_000,
  /** How long other nodes wait before writing an event on the leader's behalf. */
  graceMilliseconds: 5_000,
  /** How often the leader compares the states of the members. */
  integrityMilliseconds: 600_000,
  /** How often the leader compares the members with the roster. */
  rosterMilliseconds: 2_000,
  /** How often the leader checks for learners: while there are none, and while there are any. */
  promotion: { idle: 5_000, learning: 500 },
  /** How long a learner may stay without a name before the leader removes it. */
  abandonedLearnerMilliseconds: 30_000,
  /** How long a member must be unresponsive to be considered lost, and the minimum time between two rejoins. */
  lost: { unresponsiveMilliseconds: 10_000, cooldownMilliseconds: 60_000 },
};

export type ClusterTiming = typeof defaultTiming;

interface ClusterChanges {
  presence: [MirrorChange<PresenceRecord>];
  admission: [];
  /** This node has changed the member list or the leader. */
  membership: [];
}

export type ClusterContext = ReturnType<typeof openClusterContext>;

export function openClusterContext(options: EtcdClusterOptions) {
  const { nodeId, kind, client, monitor, store, logger, getPresence, now = Date.now } = options;
  const timing = { ...defaultTiming, ...options.timing };
  const changes = new EventEmitter<ClusterChanges>();
  const { admitted, presence } = watchNodes(options, changes);
  const nodeAt = (address: string): string | undefined =>
    options.peerAt(address) ?? [...admitted.values].find(([, { value }]) => value.address === address)?.[0];
  const directory = new MemberDirectory({ client, nodeAt });
  const clients = new MemberClients({ open: options.openClient });
  const isLeader = (): boolean =>
    kind === "member" && monitor.current !== undefined && monitor.current.leaderId === monitor.current.memberId;
  // No node leads an external etcd, so the first one takes the leader's role.
  const isEventWriter = (): boolean =>
    kind === "external" ? [...presence.values.keys()].sort()[0] === nodeId : isLeader();
  const events = new EventLog({ store });
  const ttlMilliseconds = timing.presenceTtlMilliseconds;
  return {
    ...options,
    now,
    timing,
    changes,
    admitted,
    presence,
    directory,
    clients,
    isLeader,
    isEventWriter,
    events,
    admissions: new Admissions(store, now),
    poller: new MemberStatusPoller({ directory, clients, now }),
    recorder: new EventRecorder({ log: events, logger, isEventWriter, graceMilliseconds: timing.graceMilliseconds }),
    publisher: new PresencePublisher({ store, nodeId, getPresence, log: logger, ttlMilliseconds }),
  };
}

function watchNodes({ store, logger }: EtcdClusterOptions, changes: EventEmitter<ClusterChanges>) {
  const onError = (error: unknown): void => {
    logger.warn({ err: error }, "cannot watch the node list; it may be stale");
  };
  const admitted = new PrefixMirror({
    store,
    prefix: admittedPrefix,
    parse: (text) => parseRecord(admissionRecord, text),
    onChange: () => changes.emit("admission"),
    onError,
  });
  const presence = new PrefixMirror({
    store,
    prefix: nodesPrefix,
    parse: (text) => parseRecord(presenceRecord, text),
    onChange: (change) => changes.emit("presence", change),
    onError,
  });
  return { admitted, presence };
}
