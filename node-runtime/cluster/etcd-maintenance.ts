/** Maintenance of the running local etcd: probing, restarting, compacting, and recovering from an exceeded quota. */
import { isDefragmenting } from "../etcd/database-file.ts";
import type { ManagedEtcd } from "../etcd/supervisor.ts";
import { LeaseNotFoundError } from "../store/errors.ts";
import { hasAlarm } from "../store/etcd/alarms.ts";
import type { EtcdClient } from "../store/etcd/client.ts";
import { GrpcError, status as grpcStatus } from "../grpc/status.ts";
import { toEntry, toRequestOp, toResult } from "../store/etcd/convert.ts";
import type { MemberMonitor } from "../store/etcd/monitor.ts";
import type { Compare, Operation } from "../store/store.ts";
import type { BudgetStore } from "./disruption-budget.ts";
import { defragmentTimeoutMilliseconds, freeSpace } from "./free-space.ts";
import type { HistoryCompactor } from "./history-compactor.ts";
import { getMemberName } from "./membership/members.ts";
import type { MemberStatusPoll } from "./membership/member-status-poll.ts";

type BudgetClient = Pick<EtcdClient, "range" | "txn" | "leaseGrant" | "leaseRevoke">;

/** Accesses the disruption budget through other members. A node cannot use its store while its own etcd is unresponsive. */
function createEtcdBudgetStore(client: BudgetClient): BudgetStore {
  return {
    get: async (key) => {
      const { kvs } = await client.range({ key: Buffer.from(key) });
      return kvs[0] === undefined ? null : toEntry(kvs[0]);
    },
    txn: async ({ compare = [], then = [], else: otherwise = [] }) => {
      const response = await client.txn({
        compare: compare.map(toRevisionCompare),
        success: then.map(toRequestOp),
        failure: otherwise.map(toRequestOp),
      });
      const done: readonly Operation[] = response.succeeded ? then : otherwise;
      return {
        succeeded: response.succeeded,
        revision: Number(response.header.revision),
        results: done.map((operation, position) => toResult(operation, response.responses[position])),
      };
    },
    grantLease: async (milliseconds) => {
      const { ID: id, TTL: seconds } = await client.leaseGrant(Math.ceil(milliseconds / 1_000));
      return { id, ttlMilliseconds: Number(seconds) * 1_000 };
    },
    revokeLease: async (id) => {
      try {
        const { header } = await client.leaseRevoke(id);
        return { revision: Number(header.revision) };
      } catch (error) {
        if (error instanceof GrpcError && error.code === grpcStatus.NOT_FOUND) throw new LeaseNotFoundError(id);
        throw error;
      }
    },
  };
}

/** The disruption budget needs only mod revision comparisons. */
function toRevisionCompare(compare: Compare) {
  if (compare.target !== "modRevision" || compare.operator !== "=") {
    throw new Error(
      `the disruption budget's store supports only equality comparisons of mod revisions, got ${compare.target}`,
    );
  }
  return {
    key: Buffer.from(compare.key),
    target: "MOD" as const,
    result: "EQUAL" as const,
    mod_revision: compare.value,
  };
}

interface EtcdMaintenanceOptions {
  etcd: Pick<ManagedEtcd, "state" | "restart" | "plan">;
  /** Client of the local etcd. */
  client: EtcdClient;
  monitor: MemberMonitor;
  history: Pick<HistoryCompactor, "compactBefore">;
  latestPoll: () => MemberStatusPoll | undefined;
  nodeId: string;
  openClient: (endpoints: readonly string[]) => EtcdClient;
}

/** Size of a member's database, in bytes. */
interface DatabaseSize {
  readonly size: number;
  /** Excludes free pages. */
  readonly inUse: number;
}

export class EtcdMaintenance {
  readonly #options: EtcdMaintenanceOptions;
  readonly #unsubscribe: () => void;
  #unresponsiveSince: number | undefined;
  /** Whether a defragmentation was seen since etcd has last responded. It ends by opening the new file, which is slow too. */
  #isDefragmenting = false;
  #plannedRestarts = 0;

  constructor(options: EtcdMaintenanceOptions) {
    this.#options = options;
    const { monitor } = options;
    this.#trackResponsiveness(monitor.current === undefined);
    this.#unsubscribe = monitor.subscribe((view) => {
      this.#trackResponsiveness(view === undefined);
    });
  }

  /** `exited`: the supervisor will restart the process. `unresponsive`: it is running but has been unresponsive for the given time. */
  probe(): { state: "responsive" } | { state: "exited" } | { state: "unresponsive"; milliseconds: number } {
    const { etcd } = this.#options;
    if (etcd.state.phase !== "running" || !etcd.state.serving) return { state: "exited" };
    if (this.#unresponsiveSince === undefined) return { state: "responsive" };
    // A restart would abort a defragmentation, so the time that it may take does not count.
    this.#isDefragmenting ||= isDefragmenting(etcd.plan);
    const excused = this.#isDefragmenting ? defragmentTimeoutMilliseconds : 0;
    return { state: "unresponsive", milliseconds: Math.max(0, performance.now() - this.#unresponsiveSince - excused) };
  }

  /** Whether this member reports the NOSPACE alarm, which blocks all writes. */
  get hasNoSpaceAlarm(): boolean {
    return hasAlarm(this.#options.monitor.current?.errors ?? [], "NOSPACE");
  }

  /** @throws EtcdError, the signal's reason */
  restart(reason: string, signal: AbortSignal): Promise<void> {
    return this.#options.etcd.restart(reason, signal);
  }

  /** Number of restarts of a healthy etcd. */
  get plannedRestarts(): number {
    return this.#plannedRestarts;
  }

  /**
   * Restarts a healthy etcd. This does not count as a failure.
   * @throws EtcdError, the signal's reason
   */
  restartPlanned(reason: string, signal: AbortSignal): Promise<void> {
    this.#plannedRestarts += 1;
    return this.#options.etcd.restart(reason, signal, true);
  }

  /**
   * Returns the local member's database size.
   * @throws GrpcError
   */
  async databaseSize(): Promise<DatabaseSize> {
    const { dbSize, dbSizeInUse } = await this.#options.client.status();
    return { size: Number(dbSize), inUse: Number(dbSizeInUse) };
  }

  /**
   * Compacts the history before a revision.
   * @throws GrpcError, StoreUnavailableError
   */
  compact(revision: number): Promise<void> {
    return this.#options.history.compactBefore(revision);
  }

  /**
   * Returns the local member's free pages to the file system. The member does not respond meanwhile.
   * @throws GrpcError
   */
  async defragment(signal: AbortSignal): Promise<void> {
    await this.#options.client.defragment({ timeoutMilliseconds: defragmentTimeoutMilliseconds, signal });
    await this.#options.monitor.poll();
  }

  /**
   * Frees space in every member's database and disarms the alarm.
   * @param assertMayContinue called before each member
   * @throws Error explaining why no space could be freed; GrpcError
   */
  async reclaimSpace(signal: AbortSignal, assertMayContinue: () => void): Promise<string> {
    const { latestPoll, monitor, openClient } = this.#options;
    const members = (latestPoll()?.reports ?? []).map(({ member }) => ({
      name: getMemberName(member),
      client: openClient(member.clientUrls),
    }));
    const progress: string[] = [];
    try {
      await freeSpace(members, { signal, assertMayContinue, onProgress: (text) => progress.push(text) });
    } finally {
      for (const { client } of members) client.close();
    }
    await monitor.poll();
    return progress.join("; ");
  }

  /** Opens a disruption budget store on the other members, for use while the local member is unresponsive. */
  openRemoteBudgetStore(): { store: BudgetStore; close: () => void } | undefined {
    const { latestPoll, nodeId, openClient } = this.#options;
    const endpoints = (latestPoll()?.reports ?? [])
      .filter(({ member, healthy }) => healthy && member.nodeId !== nodeId)
      .flatMap(({ member }) => member.clientUrls);
    if (endpoints.length === 0) return undefined;
    const client = openClient(endpoints);
    return {
      store: createEtcdBudgetStore(client),
      close: () => {
        client.close();
      },
    };
  }

  close(): void {
    this.#unsubscribe();
  }

  #trackResponsiveness(unresponsive: boolean): void {
    if (!unresponsive) this.#unresponsiveSince = undefined;
    else this.#unresponsiveSince ??= performance.now();
    this.#isDefragmenting &&= unresponsive;
  }
}
