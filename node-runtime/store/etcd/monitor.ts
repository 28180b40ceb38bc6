/** Polls the status of the node's own etcd member. */
import { isDeepStrictEqual } from "node:util";
import type { EtcdClient } from "./client.ts";
import type { StatusResponse } from "./generated/messages.ts";

/** The result of one poll. IDs are decimal strings, as in etcd's responses. */
export interface MemberView {
  clusterId: string;
  memberId: string;
  /** Null while the member has no leader, which means that its side has no quorum. */
  leaderId: string | null;
  term: number;
  raftIndex: number;
  appliedIndex: number;
  /** A learner replicates the log but does not vote yet. */
  learner: boolean;
  version: string;
  /** The member's latest revision. */
  revision: number;
  /** Size of the database file. */
  sizeBytes: number;
  /** Size without free pages. */
  sizeInUseBytes: number;
  /** File size at which writes are rejected. */
  quotaBytes: number;
  /** Active alarms (NOSPACE, CORRUPT) and other errors from etcd's status. */
  errors: readonly string[];
}

/** Polls the local member periodically, and immediately after a failed call. */
export interface MemberMonitor {
  /** Undefined while the member is unresponsive. */
  readonly current: MemberView | undefined;
  /** Polls now. @returns the member's status, or undefined if it does not respond */
  look(): Promise<MemberView | undefined>;
  /** Calls the listener whenever leader, term, learner, errors or reachability change. @returns a function that unsubscribes */
  subscribe(listener: (view: MemberView | undefined, before: MemberView | undefined) => void): () => void;
  close(): void;
}

interface MemberMonitorOptions {
  /** Delay between polls. Default 250. */
  readonly intervalMilliseconds?: number;
  /** Poll timeout, after which the member counts as unresponsive. Default 2000. */
  readonly timeoutMilliseconds?: number;
}

/** The client reconnects after this long without any response. */
const silenceMilliseconds = 10_000;

type Listener = (view: MemberView | undefined, before: MemberView | undefined) => void;

/** Polls immediately and then until closed. Does not keep the process alive. */
export function startMemberMonitor(client: EtcdClient, options: MemberMonitorOptions = {}): MemberMonitor {
  const monitor = new PollingMonitor(client, options);
  void monitor.look();
  return monitor;
}

function toView(answer: StatusResponse): MemberView {
  return {
    clusterId: answer.header.cluster_id,
    memberId: answer.header.member_id,
    leaderId: answer.leader === "0" ? null : answer.leader,
    term: Number(answer.raftTerm),
    raftIndex: Number(answer.raftIndex),
    appliedIndex: Number(answer.raftAppliedIndex),
    learner: answer.isLearner,
    version: answer.version,
    revision: Number(answer.header.revision),
    sizeBytes: Number(answer.dbSize),
    sizeInUseBytes: Number(answer.dbSizeInUse),
    quotaBytes: Number(answer.dbSizeQuota),
    errors: answer.errors,
  };
}

/** Returns the fields whose changes trigger the listeners. */
function essence(view: MemberView | undefined): unknown {
  if (view === undefined) return undefined;
  const { memberId, leaderId, term, learner, errors } = view;
  return { memberId, leaderId, term, learner, errors };
}

class PollingMonitor implements MemberMonitor {
  readonly #client: EtcdClient;
  readonly #intervalMilliseconds: number;
  readonly #timeoutMilliseconds: number;
  readonly #listeners = new Set<Listener>();
  #current: MemberView | undefined;
  #looking: Promise<MemberView | undefined> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #heardAt = performance.now();
  #closed = false;

  constructor(client: EtcdClient, { intervalMilliseconds = 250, timeoutMilliseconds = 2000 }: MemberMonitorOptions) {
    this.#client = client;
    this.#intervalMilliseconds = intervalMilliseconds;
    this.#timeoutMilliseconds = timeoutMilliseconds;
  }

  get current(): MemberView | undefined {
    return this.#current;
  }

  look(): Promise<MemberView | undefined> {
    if (this.#closed) return Promise.resolve(this.#current);
    clearTimeout(this.#timer);
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined;
      if (this.#closed) return;
      this.#timer = setTimeout(() => void this.look(), this.#intervalMilliseconds);
      this.#timer.unref();
    });
    return this.#looking;
  }

  subscribe(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#listeners.clear();
  }

  async #look(): Promise<MemberView | undefined> {
    const view = await this.#ask();
    if (this.#closed) return this.#current;
    const now = performance.now();
    const isLost = view === undefined && now - this.#heardAt > silenceMilliseconds;
    if (isLost) this.#client.reconnect();
    if (isLost || view !== undefined) this.#heardAt = now;
    const before = this.#current;
    this.#current = view;
    if (!isDeepStrictEqual(essence(view), essence(before))) {
      for (const listener of this.#listeners) listener(view, before);
    }
    return view;
  }

  /** Tries each endpoint until one reports a leader, and leaves the client on that endpoint. */
  async #ask(): Promise<MemberView | undefined> {
    const asked = new Set<string>();
    let leaderless: MemberView | undefined;
    while (!asked.has(this.#client.endpoint) && !this.#closed) {
      const { endpoint } = this.#client;
      asked.add(endpoint);
      try {
        const view = toView(await this.#client.status({ timeoutMilliseconds: this.#timeoutMilliseconds }));
        if (view.leaderId !== null) return view;
        leaderless ??= view;
      } catch {
        // The returned view already reflects the missing response.
      }
      if (this.#client.endpoint === endpoint) this.#client.rotate();
    }
    return leaderless;
  }
}
