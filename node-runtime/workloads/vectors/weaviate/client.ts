/** Calls one Weaviate instance: gRPC for documents and searches, and REST for the schema and the replicas. */
import { httpClientSpan, statusAttributes, traceCall } from "../../../common/spans.ts";
import { portOffsets } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";
import { callUnary } from "../../../grpc/call.ts";
import { Connection } from "../../../grpc/connection.ts";
import { GrpcError, status } from "../../../grpc/status.ts";
import type { Method } from "../../../grpc/wire.ts";
import type { ClassDefinition } from "./classes.ts";
import type { Instance } from "./records.ts";

const restTimeoutMilliseconds = 30_000;

/** Together they take much longer than an election. */
const leaderQueries = { attempts: 30, timeoutMilliseconds: 500 };

/** Adds an instance to Weaviate's Raft as a voter, or removes it. */
export type PeerChange = { type: "JoinPeer"; name: string; address: string } | { type: "RemovePeer"; name: string };

/** Weaviate has no public API for this. The fields of its request are the ID (1), the address (2) and the voter flag (3). */
function toMethod({ type }: PeerChange): Method<PeerChange, object> {
  return {
    name: `Weaviate ${type}`,
    path: `/weaviate.internal.cluster.ClusterService/${type}`,
    write: (writer, change) => {
      writer.bytes(10, change.name);
      if (change.type === "RemovePeer") return;
      writer.bytes(18, change.address);
      writer.integer(24, 1);
    },
    read: () => ({}),
  };
}

export class RestError extends Error {
  override readonly name = "RestError";
}

export class WeaviateClient {
  readonly host: string;
  readonly port: number;
  /** Writes and REST requests must await this. See {@link checkLeader}. */
  leaderChecked: Promise<void> = Promise.resolve();
  readonly #metadata: Record<string, string>;
  #connection: Connection | undefined;

  constructor({ host, port }: Pick<Instance, "host" | "port">, secret: string) {
    this.host = host;
    this.port = port;
    this.#metadata = { authorization: `Bearer ${secret}` };
  }

  /** @throws GrpcError */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    timeoutMilliseconds: number,
    signal?: AbortSignal,
  ): Promise<Response> {
    if (this.#connection?.usable !== true) this.#connection = this.#connect(this.port + portOffsets.grpc);
    const connection = this.#connection;
    try {
      return await callUnary({ connection, method, metadata: this.#metadata }, request, timeoutMilliseconds, signal);
    } catch (error) {
      // Without pings, a timeout is the only sign of a dead connection.
      if (error instanceof GrpcError && error.code === status.DEADLINE_EXCEEDED) connection.retire();
      throw error;
    }
  }

  /**
   * @param path below `/v1/`
   * @throws RestError, or the errors of `fetch`
   */
  async rest<Response>(method: string, path: string, body?: object): Promise<Response> {
    await this.leaderChecked;
    const response = await traceCall(
      () => httpClientSpan(method, this.#url(path)),
      (trace) =>
        fetch(this.#url(path), {
          method,
          headers: { ...this.#metadata, ...trace, "content-type": "application/json" },
          body: body === undefined ? null : JSON.stringify(body),
          signal: AbortSignal.timeout(restTimeoutMilliseconds),
        }),
      ({ status }) => statusAttributes(status),
    );
    const text = await response.text();
    if (!response.ok)
      throw new RestError(`Weaviate ${method} ${path}: ${response.status} ${text.trim().slice(0, 500)}`);
    return (text === "" ? undefined : JSON.parse(text)) as Response;
  }

  /**
   * Reads the instance's own schema, which needs no Raft leader.
   * @throws if it does not respond promptly
   */
  async findClass(name: string): Promise<ClassDefinition | undefined> {
    const options = { headers: { ...this.#metadata, consistency: "false" }, signal: AbortSignal.timeout(2_000) };
    const response = await fetch(this.#url(`schema/${name}`), options);
    const text = await response.text();
    return response.ok ? (JSON.parse(text) as ClassDefinition) : undefined;
  }

  async listClasses(): Promise<ClassDefinition[]> {
    return (await this.rest<{ classes: ClassDefinition[] | null }>("GET", "schema")).classes ?? [];
  }

  /** `starting`: it responds, but has no Raft leader or is loading its shards. */
  async probe(): Promise<"ready" | "starting" | "down"> {
    try {
      const response = await fetch(this.#url(".well-known/ready"), { signal: AbortSignal.timeout(3_000) });
      await response.body?.cancel();
      return response.ok ? "ready" : "starting";
    } catch {
      return "down";
    }
  }

  /**
   * Idempotent.
   * @throws GrpcError
   */
  async changePeer(change: PeerChange, raftPort: number): Promise<void> {
    const connection = this.#connect(raftPort + 1);
    await callUnary({ connection, method: toMethod(change), metadata: {} }, change, 10_000, undefined).finally(() => {
      connection.retire();
    });
  }

  /**
   * Every write and most REST requests query the Raft leader. A query to a leader that has stopped hangs, even after the
   * election. So once an instance is down, cheap queries go first, until one of them returns.
   */
  checkLeader(): void {
    this.leaderChecked = this.#queryLeader();
  }

  async #queryLeader(): Promise<void> {
    for (let attempt = 0; attempt < leaderQueries.attempts; attempt += 1) {
      const signal = AbortSignal.timeout(leaderQueries.timeoutMilliseconds);
      await fetch(this.#url("schema/Unused"), { headers: this.#metadata, signal })
        .then(({ body }) => body?.cancel())
        .catch(() => undefined);
      if (!signal.aborted) return;
    }
  }

  /** Fails the calls in flight. A later call reconnects. */
  disconnect(reason: string): void {
    this.#connection?.drop(reason);
  }

  #url(path: string): string {
    return `http://${this.host}:${this.port + portOffsets.http}/v1/${path}`;
  }

  #connect(port: number): Connection {
    return new Connection(`http://${this.host}:${port}`, undefined, () => undefined, false);
  }
}
