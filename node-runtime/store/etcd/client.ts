/** A thin gRPC client of etcd 3.6: each method is one call of its API. What calls mean is left to those who make them. */
import * as methods from "./generated/methods.ts";
import type {
  AlarmMember,
  AlarmResponse,
  HashKVResponse,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  MemberAddResponse,
  MemberListResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  SnapshotResponse,
  StatusResponse,
  TxnRequest,
  TxnResponse,
  WatchRequest,
  WatchResponse,
} from "./generated/messages.ts";
import { ask, Exchange, type Target } from "./grpc/call.ts";
import { Connection, type EtcdTls } from "./grpc/connection.ts";
import { EtcdCallError, status } from "./grpc/status.ts";
import type { Method } from "./grpc/wire.ts";

export type { EtcdTls };

interface EtcdClientOptions {
  /** Client URLs, `http://127.0.0.1:2379`. One is used at a time; a call that can't reach it moves on to the next. */
  endpoints: readonly string[];
  /** Needed where the endpoints are https. */
  tls?: EtcdTls;
  /** How long a call may take where it says nothing else. */
  timeoutMilliseconds: number;
}

interface CallOptions {
  timeoutMilliseconds?: number;
  /** Ends the call with the code CANCELLED. */
  signal?: AbortSignal | undefined;
}

/** For calls that a member without a leader can answer. */
const anyMember = false;

export class EtcdClient {
  readonly #options: EtcdClientOptions;
  /** Those that are open. */
  readonly #streams = new Set<{ cancel(): void }>();
  /** By endpoint; made with the first call, and again when one has ended. */
  readonly #connections = new Map<string, Connection>();
  /** Also those that only finish their calls. */
  readonly #open = new Set<Connection>();
  #endpoints: readonly string[];
  #tls: EtcdTls | undefined;
  #current = 0;
  #closed = false;

  constructor(options: EtcdClientOptions) {
    this.#options = options;
    this.#endpoints = options.endpoints;
    this.#tls = options.tls;
  }

  /** The endpoint that calls go to now. */
  get endpoint(): string {
    return this.#endpoints[this.#current] ?? "";
  }

  /** A serializable range is answered by the endpoint alone, without a leader too. */
  range(request: RangeRequest, options?: CallOptions): Promise<RangeResponse> {
    return this.#call(methods.range, request, options, request.serializable !== true);
  }

  txn(request: TxnRequest, options?: CallOptions): Promise<TxnResponse> {
    return this.#call(methods.txn, request, options);
  }

  /** `physical`: answers when the endpoint has done it, not when it is decided. */
  compact(
    revision: number,
    { physical = false, ...options }: CallOptions & { physical?: boolean } = {},
  ): Promise<{ header: ResponseHeader }> {
    return this.#call(methods.compact, { revision, physical }, options);
  }

  leaseGrant(ttlSeconds: number, options?: CallOptions): Promise<LeaseGrantResponse> {
    return this.#call(methods.leaseGrant, { TTL: ttlSeconds, ID: 0 }, options);
  }

  leaseRevoke(id: string, options?: CallOptions): Promise<{ header: ResponseHeader }> {
    return this.#call(methods.leaseRevoke, { ID: id }, options);
  }

  memberList(linearizable: boolean, options?: CallOptions): Promise<MemberListResponse> {
    return this.#call(methods.memberList, { linearizable }, options, linearizable);
  }

  memberAdd(peerUrls: readonly string[], learner: boolean, options?: CallOptions): Promise<MemberAddResponse> {
    return this.#call(methods.memberAdd, { peerURLs: peerUrls, isLearner: learner }, options);
  }

  memberRemove(id: string, options?: CallOptions): Promise<MemberListResponse> {
    return this.#call(methods.memberRemove, { ID: id }, options);
  }

  memberUpdate(id: string, peerUrls: readonly string[], options?: CallOptions): Promise<MemberListResponse> {
    return this.#call(methods.memberUpdate, { ID: id, peerURLs: peerUrls }, options);
  }

  memberPromote(id: string, options?: CallOptions): Promise<MemberListResponse> {
    return this.#call(methods.memberPromote, { ID: id }, options);
  }

  /** Asks the endpoint itself; it answers without a leader too. */
  status(options?: CallOptions): Promise<StatusResponse> {
    return this.#call(methods.status, {}, options, anyMember);
  }

  /** Hash of the endpoint's own state at a revision; 0 is its current one. */
  hashKv(revision: number, options?: CallOptions): Promise<HashKVResponse> {
    return this.#call(methods.hashKV, { revision }, options, anyMember);
  }

  alarms(options?: CallOptions): Promise<AlarmResponse> {
    return this.#call(methods.alarm, { action: "GET" }, options);
  }

  raise(memberId: string, alarm: AlarmMember["alarm"], options?: CallOptions): Promise<AlarmResponse> {
    return this.#call(methods.alarm, { action: "ACTIVATE", memberID: memberId, alarm }, options);
  }

  disarm(memberId: string, alarm: AlarmMember["alarm"], options?: CallOptions): Promise<AlarmResponse> {
    return this.#call(methods.alarm, { action: "DEACTIVATE", memberID: memberId, alarm }, options);
  }

  /** Gives space back to the file system; the endpoint answers nothing else meanwhile. */
  defragment(options?: CallOptions): Promise<{ header: ResponseHeader }> {
    return this.#call(methods.defragment, {}, options, anyMember);
  }

  /** The endpoint must be the leader. */
  moveLeader(targetId: string, options?: CallOptions): Promise<{ header: ResponseHeader }> {
    return this.#call(methods.moveLeader, { targetID: targetId }, options);
  }

  /** One stream for any number of watches. Errors come as the stream's `error`. */
  watch(): Exchange<WatchRequest, WatchResponse> {
    return this.#stream(methods.watch);
  }

  /** One stream for any number of leases. */
  leaseKeepAlive(): Exchange<LeaseKeepAliveRequest, LeaseKeepAliveResponse> {
    return this.#stream(methods.leaseKeepAlive);
  }

  /** The endpoint's database file, in parts; the last 32 bytes are a SHA-256 of the rest. */
  snapshot(): AsyncIterable<SnapshotResponse> {
    const stream = new Exchange(this.#target(methods.snapshot, anyMember));
    stream.write({}, true);
    return stream;
  }

  /** From now on calls use these certificates. Streams that are open stay as they are until they end. */
  useTls(tls: EtcdTls): void {
    this.#tls = tls;
    this.reconnect();
  }

  /** Goes on with new connections: open ones may lead to nobody, and calls that end soon leave no time to find that out. */
  reconnect(): void {
    for (const connection of this.#connections.values()) connection.retire();
    this.#connections.clear();
  }

  /** From now on calls go to other endpoints. Watches and streams of leases fail, so that they are opened there. */
  redirect(endpoints: readonly string[]): void {
    this.#endpoints = endpoints;
    this.#current = 0;
    this.reconnect();
    for (const stream of [...this.#streams]) stream.cancel();
  }

  /** Moves on to the next endpoint, for streams that failed. */
  rotate(): void {
    this.#current = (this.#current + 1) % this.#endpoints.length;
  }

  /** Calls that are under way fail. */
  close(): void {
    this.#closed = true;
    for (const connection of this.#open) connection.drop("the client was closed");
  }

  #target<Request, Response>(method: Method<Request, Response>, needsLeader: boolean): Target<Request, Response> {
    const endpoint = this.#endpoints[this.#current];
    if (endpoint === undefined) throw new Error("an etcd client needs at least one endpoint");
    let connection = this.#connections.get(endpoint);
    if (connection === undefined || (!connection.usable && !this.#closed)) {
      connection = new Connection(endpoint, this.#tls, (ended) => this.#open.delete(ended));
      this.#open.add(connection);
      this.#connections.set(endpoint, connection);
    }
    if (this.#closed) connection.drop("the client was closed");
    return { connection, method, needsLeader };
  }

  #stream<Request, Response>(method: Method<Request, Response>): Exchange<Request, Response> {
    const stream = new Exchange(this.#target(method, true));
    this.#streams.add(stream);
    stream.once("close", () => this.#streams.delete(stream));
    return stream;
  }

  async #call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    { timeoutMilliseconds = this.#options.timeoutMilliseconds, signal }: CallOptions = {},
    needsLeader = true,
  ): Promise<Response> {
    const used = this.#current;
    try {
      return await ask(this.#target(method, needsLeader), request, timeoutMilliseconds, signal);
    } catch (error) {
      if (error instanceof EtcdCallError && error.code === status.UNAVAILABLE && used === this.#current) this.rotate();
      throw error;
    }
  }
}
