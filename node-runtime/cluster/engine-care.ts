/** What can be done for a node's own etcd while it runs: looked at, restarted, compacted and freed of a full quota. */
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

/** The budget's key by way of other members: a node whose own etcd is silent can't use its store. */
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

/** The budget compares nothing else. */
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
  /** Of the own etcd. */
  client: EtcdClient;
  monitor: MemberMonitor;
  history: Pick<HistoryLimit, "dropBefore">;
  /** The latest roll call. */
  call: () => RollCall | undefined;
  nodeId: string;
  openClient: (endpoints: readonly string[]) => EtcdClient;
}

/** Bytes of a member's database. */
interface DatabaseSize {
  readonly size: number;
  /** Without the pages that hold nothing. */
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

  /** `ended`: its supervisor starts it again. `silent`: the process is there and has not answered for so long. */
  look(): { state: "answers" } | { state: "ended" } | { state: "silent"; milliseconds: number } {
    const { etcd } = this.#options;
    if (etcd.state.phase !== "running" || !etcd.state.serving) return { state: "ended" };
    if (this.#silentSince === undefined) return { state: "answers" };
    return { state: "silent", milliseconds: performance.now() - this.#silentSince };
  }

  /** Whether the alarm that stops all writes is up, as this member knows it. */
  get noSpace(): boolean {
    return hasAlarm(this.#options.monitor.current?.errors ?? [], "NOSPACE");
  }

  /** @throws EtcdError, the signal's reason */
  restart(reason: string, signal: AbortSignal): Promise<void> {
    return this.#options.etcd.restart(reason, signal);
  }

  /** How often it has been restarted while it was well. */
  get renewals(): number {
    return this.#renewals;
  }

  /** Restarts it while it is well: that is no failure. @throws EtcdError, the signal's reason */
  renew(reason: string, signal: AbortSignal): Promise<void> {
    this.#renewals += 1;
    return this.#options.etcd.restart(reason, signal, true);
  }

  /** Of the own member. @throws EtcdCallError */
  async databaseSize(): Promise<DatabaseSize> {
    return sizeOf(this.#options.client);
  }

  /** Drops the history before a revision. @throws EtcdCallError, StoreUnavailableError */
  compact(revision: number): Promise<void> {
    return this.#options.history.dropBefore(revision);
  }

  /** Gives the own member's empty pages back to the file system; it answers nothing meanwhile. @throws EtcdCallError */
  async defragment(signal: AbortSignal): Promise<void> {
    await this.#options.client.defragment({ timeoutMilliseconds: defragmentMilliseconds, signal });
    await this.#options.monitor.look();
  }

  /**
   * Makes room in the databases of all members, and takes the alarm away.
   * @param mayGoOn asked before each member
   * @throws Error saying why there is no room; EtcdCallError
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

  /** The budget's key by way of the other members, for a member that is silent itself. */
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
