/** Polls the status of the node's own etcd member. */
import { isDeepStrictEqual } from "node:util";
import type { EtcdClient } from "./client.ts";
import type { StatusResponse } from "./generated/messages.ts";
import { isAtSizeLimit } from "./size-limit.ts";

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

interface MemberMonitorOptions {
  /** Delay between polls. Default 250. */
  readonly intervalMilliseconds?: number;
  /** Poll timeout, after which the member counts as unresponsive. Default 2000. */
  readonly timeoutMilliseconds?: number;
}

/** The client reconnects after this long without any response. */
const reconnectAfterMilliseconds = 10_000;

type Listener = (view: MemberView | undefined, before: MemberView | undefined) => void;

/** Polls immediately and then until closed. Does not keep the process alive. */
export function startMemberMonitor(client: EtcdClient, options: MemberMonitorOptions = {}): MemberMonitor {
  const monitor = new MemberMonitor(client, options);
  void monitor.poll();
  return monitor;
}

function toView(response: StatusResponse): MemberView {
  return {
    clusterId: response.header.cluster_id,
    memberId: response.header.member_id,
    leaderId: response.leader === "0" ? null : response.leader,
    term: Number(response.raftTerm),
    raftIndex: Number(response.raftIndex),
    appliedIndex: Number(response.raftAppliedIndex),
    learner: response.isLearner,
    version: response.version,
    revision: Number(response.header.revision),
    sizeBytes: Number(response.dbSize),
    sizeInUseBytes: Number(response.dbSizeInUse),
    quotaBytes: Number(response.dbSizeQuota),
    errors: response.errors,
  };
}

/** Returns the fields whose changes trigger the listeners. */
function getSignificantFields(view: MemberView | undefined): unknown {
  if (view === undefined) return undefined;
  const { memberId, leaderId, term, learner, errors } = view;
  return { memberId, leaderId, term, learner, errors, isFull: isAtSizeLimit(view) };
}

/** Polls the local member periodically, and immediately after a failed call. */
export class MemberMonitor {
  /** The error of the latest TLS handshake that failed since the member last responded. Listeners are called when it is set. */
  tlsFailure?: string | undefined;
  readonly #client: EtcdClient;
  readonly #intervalMilliseconds: number;
  readonly #timeoutMilliseconds: number;
  readonly #listeners = new Set<Listener>();
  #current: MemberView | undefined;
  #polling: Promise<MemberView | undefined> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #lastResponseAt = performance.now();
  #closed = false;

  constructor(client: EtcdClient, { intervalMilliseconds = 250, timeoutMilliseconds = 2000 }: MemberMonitorOptions) {
    this.#client = client;
    this.#intervalMilliseconds = intervalMilliseconds;
    this.#timeoutMilliseconds = timeoutMilliseconds;
  }

  /** Undefined while the member is unresponsive. */
  get current(): MemberView | undefined {
    return this.#current;
  }

  /** Polls now. The result is undefined if the member does not respond. */
  poll(): Promise<MemberView | undefined> {
    if (this.#closed) return Promise.resolve(this.#current);
    clearTimeout(this.#timer);
    this.#polling ??= this.#updateView().finally(() => {
      this.#polling = undefined;
      if (this.#closed) return;
      this.#timer = setTimeout(() => void this.poll(), this.#intervalMilliseconds);
      this.#timer.unref();
    });
    return this.#polling;
  }

  /**
   * Calls the listener whenever leader, term, learner, errors or reachability change, or the size crosses its limit.
   * @returns a function that unsubscribes
   */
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

  async #updateView(): Promise<MemberView | undefined> {
    const hadTlsFailure = this.tlsFailure !== undefined;
    const view = await this.#fetchStatus();
    if (view !== undefined) this.tlsFailure = undefined;
    if (this.#closed) return this.#current;
    const now = performance.now();
    const isLost = view === undefined && now - this.#lastResponseAt > reconnectAfterMilliseconds;
    if (isLost) this.#client.reconnect();
    if (isLost || view !== undefined) this.#lastResponseAt = now;
    const before = this.#current;
    this.#current = view;
    const isNewTlsFailure = !hadTlsFailure && this.tlsFailure !== undefined;
    if (isNewTlsFailure || !isDeepStrictEqual(getSignificantFields(view), getSignificantFields(before))) {
      for (const listener of this.#listeners) listener(view, before);
    }
    return view;
  }

  /** Tries each endpoint until one reports a leader, and leaves the client on that endpoint. */
  async #fetchStatus(): Promise<MemberView | undefined> {
    const tried = new Set<string>();
    let leaderless: MemberView | undefined;
    while (!tried.has(this.#client.endpoint) && !this.#closed) {
      const { endpoint } = this.#client;
      tried.add(endpoint);
      try {
        const view = toView(await this.#client.status({ timeoutMilliseconds: this.#timeoutMilliseconds }));
        if (view.leaderId !== null) return view;
        leaderless ??= view;
      } catch (error) {
        // The returned view already reflects the missing response, but waiting does not fix a TLS error.
        const { message } = error as Error;
        if (/certificate|SSL routines/.test(message)) this.tlsFailure = message.trim();
      }
      if (this.#client.endpoint === endpoint) this.#client.rotate();
    }
    return leaderless;
  }
}
