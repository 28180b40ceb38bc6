/** Maintenance of the running local etcd: probing, restarting, compacting, and recovering from an exceeded quota. */
import type { ManagedEtcd } from "../etcd/supervisor.ts";
import { LeaseNotFoundError } from "../store/errors.ts";
import { hasAlarm } from "../store/etcd/alarms.ts";
import type { EtcdClient } from "../store/etcd/client.ts";
import { EtcdCallError, status as grpcStatus } from "../store/etcd/grpc/status.ts";
import { toEntry, toRequestOp, toResult } from "../store/etcd/convert.ts";
import type { MemberMonitor } from "../store/etcd/monitor.ts";
import type { Compare, Operation } from "../store/store.ts";
import type { BudgetStore } from "./disruption-budget.ts";
import { defragmentMilliseconds, freeSpace } from "./free-space.ts";
import type { HistoryLimit } from "./history-limit.ts";
import { nameOf } from "./membership/members.ts";
import type { RollCall } from "./membership/roll-call.ts";

type Client = Pick<EtcdClient, "range" | "txn" | "leaseGrant" | "leaseRevoke">;

/** Accesses the disruption budget through other members. A node cannot use its store while its own etcd is unresponsive. */
function etcdBudgetStore(client: Client): BudgetStore {
  return {
    get: async (key) => {
      const { kvs } = await client.range({ key: Buffer.from(key) });
      return kvs[0] === undefined ? null : toEntry(kvs[0]);
    },
    txn: async ({ compare = [], then = [], else: otherwise = [] }) => {
      const answer = await client.txn({
        compare: compare.map(revisionCompare),
        success: then.map(toRequestOp),
        failure: otherwise.map(toRequestOp),
      });
      const done: readonly Operation[] = answer.succeeded ? then : otherwise;
      return {
        succeeded: answer.succeeded,
        revision: Number(answer.header.revision),
        results: done.map((operation, position) => toResult(operation, answer.responses[position])),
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
        if (error instanceof EtcdCallError && error.code === grpcStatus.NOT_FOUND) throw new LeaseNotFoundError(id);
        throw error;
      }
    },
  };
}

/** The disruption budget needs only mod revision comparisons. */
function revisionCompare(compare: Compare) {
  if (compare.target !== "modRevision" || compare.operator !== "=") {
    throw new Error(`the budget's store compares mod revisions for being equal, not ${compare.target}`);
  }
  return {
    key: Buffer.from(compare.key),
    target: "MOD" as const,
    result: "EQUAL" as const,
    mod_revision: compare.value,
  };
}

interface EngineCareOptions {
  etcd: Pick<ManagedEtcd, "state" | "restart">;
  /** Client of the local etcd. */
  client: EtcdClient;
  monitor: MemberMonitor;
  history: Pick<HistoryLimit, "dropBefore">;
  call: () => RollCall | undefined;
  nodeId: string;
  openClient: (endpoints: readonly string[]) => EtcdClient;
}

/** Size of a member's database, in bytes. */
interface DatabaseSize {
  readonly size: number;
  /** Excludes free pages. */
  readonly inUse: number;
}

export class EngineCare {
  readonly #options: EngineCareOptions;
  readonly #unsubscribe: () => void;
  #silentSince: number | undefined;
  #renewals = 0;

  constructor(options: EngineCareOptions) {
    this.#options = options;
    const { monitor } = options;
    this.#note(monitor.current === undefined);
    this.#unsubscribe = monitor.subscribe((view) => {
      this.#note(view === undefined);
    });
  }

  /** `ended`: the supervisor will restart the process. `silent`: it is running but has been unresponsive for the given time. */
  look(): { state: "answers" } | { state: "ended" } | { state: "silent"; milliseconds: number } {
    const { etcd } = this.#options;
    if (etcd.state.phase !== "running" || !etcd.state.serving) return { state: "ended" };
    if (this.#silentSince === undefined) return { state: "answers" };
    return { state: "silent", milliseconds: performance.now() - this.#silentSince };
  }

  /** Whether this member reports the NOSPACE alarm, which blocks all writes. */
  get noSpace(): boolean {
    return hasAlarm(this.#options.monitor.current?.errors ?? [], "NOSPACE");
  }

  /** @throws EtcdError, the signal's reason */
  restart(reason: string, signal: AbortSignal): Promise<void> {
    return this.#options.etcd.restart(reason, signal);
  }

  /** Number of restarts of a healthy etcd. */
  get renewals(): number {
    return this.#renewals;
  }

  /**
   * Restarts a healthy etcd. This does not count as a failure.
   * @throws EtcdError, the signal's reason
   */
  renew(reason: string, signal: AbortSignal): Promise<void> {
    this.#renewals += 1;
    return this.#options.etcd.restart(reason, signal, true);
  }

  /**
   * Returns the local member's database size.
   * @throws EtcdCallError
   */
  async databaseSize(): Promise<DatabaseSize> {
    return sizeOf(this.#options.client);
  }

  /**
   * Compacts the history before a revision.
   * @throws EtcdCallError, StoreUnavailableError
   */
  compact(revision: number): Promise<void> {
    return this.#options.history.dropBefore(revision);
  }

  /**
   * Returns the local member's free pages to the file system. The member does not respond meanwhile.
   * @throws EtcdCallError
   */
  async defragment(signal: AbortSignal): Promise<void> {
    await this.#options.client.defragment({ timeoutMilliseconds: defragmentMilliseconds, signal });
    await this.#options.monitor.look();
  }

  /**
   * Frees space in every member's database and disarms the alarm.
   * @param mayGoOn called before each member
   * @throws Error explaining why no space could be freed; EtcdCallError
   */
  async reclaimSpace(signal: AbortSignal, mayGoOn: () => void): Promise<string> {
    const { call, monitor, openClient } = this.#options;
    const members = (call()?.reports ?? []).map(({ member }) => ({
      name: nameOf(member),
      client: openClient(member.clientUrls),
    }));
    const told: string[] = [];
    try {
      await freeSpace(members, { signal, mayGoOn, tell: (text) => told.push(text) });
    } finally {
      for (const { client } of members) client.close();
    }
    await monitor.look();
    return told.join("; ");
  }

  /** Opens a disruption budget store on the other members, for use while the local member is unresponsive. */
  elsewhere(): { store: BudgetStore; close: () => void } | undefined {
    const { call, nodeId, openClient } = this.#options;
    const endpoints = (call()?.reports ?? [])
      .filter(({ member, healthy }) => healthy && member.nodeId !== nodeId)
      .flatMap(({ member }) => member.clientUrls);
    if (endpoints.length === 0) return undefined;
    const client = openClient(endpoints);
    return {
      store: etcdBudgetStore(client),
      close: () => {
        client.close();
      },
    };
  }

  close(): void {
    this.#unsubscribe();
  }

  #note(silent: boolean): void {
    if (!silent) this.#silentSince = undefined;
    else this.#silentSince ??= performance.now();
  }
}

async function sizeOf(client: EtcdClient): Promise<DatabaseSize> {
  const { dbSize, dbSizeInUse } = await client.status();
  return { size: Number(dbSize), inUse: Number(dbSizeInUse) };
}
