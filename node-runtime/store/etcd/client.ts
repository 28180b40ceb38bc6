/** A thin gRPC client for etcd 3.6 with one method per RPC. Callers interpret the results. */
import { callUnary, StreamingCall, type CallTarget } from "../../grpc/call.ts";
import { Connection, type EtcdTls } from "../../grpc/connection.ts";
import { GrpcError, status } from "../../grpc/status.ts";
import type { Method } from "../../grpc/wire.ts";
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

export type { EtcdTls };

interface EtcdClientOptions {
  /**
   * Client URLs such as `http://127.0.0.1:2379`. One is used at a time; if a call cannot reach it, the client moves to the
   * next.
   */
  endpoints: readonly string[];
  /** Required for https endpoints. */
  tls?: EtcdTls | undefined;
  /** Default timeout of a call. */
  timeoutMilliseconds: number;
}

interface CallOptions {
  timeoutMilliseconds?: number;
  /** Aborts the call with the code CANCELLED. */
  signal?: AbortSignal | undefined;
}

/** For calls that a member can serve without a leader. */
const noLeaderRequired = false;

export class EtcdClient {
  readonly #options: EtcdClientOptions;
  readonly #streams = new Set<{ cancel(): void }>();
  /** By endpoint. Created on the first call and recreated after a connection ends. */
  readonly #connections = new Map<string, Connection>();
  /** All open connections, including those that are draining. */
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

  get endpoint(): string {
    return this.#endpoints[this.#current] ?? "";
  }

  /** The endpoint serves a serializable range locally, even without a leader. */
  range(request: RangeRequest, options?: CallOptions): Promise<RangeResponse> {
    return this.#call(methods.range, request, options, request.serializable !== true);
  }

  txn(request: TxnRequest, options?: CallOptions): Promise<TxnResponse> {
    return this.#call(methods.txn, request, options);
  }

  /** With `physical`, resolves when the endpoint has performed the compaction instead of when it is committed. */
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

  /** Queries the endpoint itself, which responds even without a leader. */
  status(options?: CallOptions): Promise<StatusResponse> {
    return this.#call(methods.status, {}, options, noLeaderRequired);
  }

  /** Returns the hash of the endpoint's own state at a revision (0 for the current one). */
  hashKv(revision: number, options?: CallOptions): Promise<HashKVResponse> {
    return this.#call(methods.hashKV, { revision }, options, noLeaderRequired);
  }

  alarms(options?: CallOptions): Promise<AlarmResponse> {
    return this.#call(methods.alarm, { action: "GET" }, options);
  }

  activateAlarm(memberId: string, alarm: AlarmMember["alarm"], options?: CallOptions): Promise<AlarmResponse> {
    return this.#call(methods.alarm, { action: "ACTIVATE", memberID: memberId, alarm }, options);
  }

  disarmAlarm(memberId: string, alarm: AlarmMember["alarm"], options?: CallOptions): Promise<AlarmResponse> {
    return this.#call(methods.alarm, { action: "DEACTIVATE", memberID: memberId, alarm }, options);
  }

  /** Releases free space to the file system. The endpoint serves no other requests meanwhile. */
  defragment(options?: CallOptions): Promise<{ header: ResponseHeader }> {
    return this.#call(methods.defragment, {}, options, noLeaderRequired);
  }

  /** The endpoint must be the leader. */
  moveLeader(targetId: string, options?: CallOptions): Promise<{ header: ResponseHeader }> {
    return this.#call(methods.moveLeader, { targetID: targetId }, options);
  }

  /** Opens one stream for any number of watches. Errors are emitted as the stream's `error` event. */
  watch(): StreamingCall<WatchRequest, WatchResponse> {
    return this.#stream(methods.watch);
  }

  /** Opens one stream for any number of leases. */
  leaseKeepAlive(): StreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> {
    return this.#stream(methods.leaseKeepAlive);
  }

  /** Streams the endpoint's database file. The last 32 bytes are the SHA-256 of the rest. */
  snapshot(): AsyncIterable<SnapshotResponse> {
    const stream = new StreamingCall(this.#target(methods.snapshot, noLeaderRequired));
    stream.write({}, true);
    return stream;
  }

  /** Uses these certificates for new calls. Open streams are unaffected. */
  useTls(tls: EtcdTls): void {
    this.#tls = tls;
    this.reconnect();
  }

  /** Switches to new connections. Open connections may be dead, and calls with short timeouts cannot detect that. */
  reconnect(): void {
    for (const connection of this.#connections.values()) connection.retire();
    this.#connections.clear();
  }

  /** Switches to other endpoints. Fails the watch and lease streams, so that they are reopened there. */
  redirect(endpoints: readonly string[]): void {
    this.#endpoints = endpoints;
    this.#current = 0;
    this.reconnect();
    for (const stream of [...this.#streams]) stream.cancel();
  }

  /** Moves to the next endpoint after a stream failure. */
  rotate(): void {
    this.#current = (this.#current + 1) % this.#endpoints.length;
  }

  /** In-flight calls fail. */
  close(): void {
    this.#closed = true;
    for (const connection of this.#open) connection.drop("the client was closed");
  }

  #target<Request, Response>(method: Method<Request, Response>, needsLeader: boolean): CallTarget<Request, Response> {
    const endpoint = this.#endpoints[this.#current];
    if (endpoint === undefined) throw new Error("an etcd client needs at least one endpoint");
    let connection = this.#connections.get(endpoint);
    if (connection === undefined || (!connection.usable && !this.#closed)) {
      connection = new Connection(endpoint, this.#tls, (ended) => this.#open.delete(ended));
      this.#open.add(connection);
      this.#connections.set(endpoint, connection);
    }
    if (this.#closed) connection.drop("the client was closed");
    // With this header, a member without a leader rejects the call immediately instead of blocking.
    return { connection, method, metadata: needsLeader ? { hasleader: "true" } : {} };
  }

  #stream<Request, Response>(method: Method<Request, Response>): StreamingCall<Request, Response> {
    const stream = new StreamingCall(this.#target(method, true));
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
      return await callUnary(this.#target(method, needsLeader), request, timeoutMilliseconds, signal);
    } catch (error) {
      if (error instanceof GrpcError && error.code === status.UNAVAILABLE && used === this.#current) this.rotate();
      throw error;
    }
  }
}
