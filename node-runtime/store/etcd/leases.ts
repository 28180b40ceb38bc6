/** etcd leases. All keep-alives share one lazily opened stream. */
import { LeaseNotFoundError, StoreClosedError } from "../errors.ts";
import type { Lease, LeaseId } from "../store.ts";
import type { EtcdClient } from "./client.ts";
import { classifyFailure, toStoreError, createUnavailableError } from "./failures.ts";
import type { EtcdContext } from "./health.ts";
import type { LeaseKeepAliveResponse } from "./generated/messages.ts";

interface PendingKeepAlive {
  readonly result: PromiseWithResolvers<Lease>;
  readonly timer: NodeJS.Timeout;
}

type KeepAliveStream = ReturnType<EtcdClient["leaseKeepAlive"]>;

export class Leases {
  readonly #options: EtcdContext;
  #stream: KeepAliveStream | undefined;
  /** By lease, in request order, which is also the response order. */
  readonly #waiting = new Map<LeaseId, PendingKeepAlive[]>();

  constructor(options: EtcdContext) {
    this.#options = options;
  }

  /** etcd's TTLs are whole seconds, with a minimum that grows with its election timeout. */
  async grant(ttlMilliseconds: number): Promise<Lease> {
    const { client, leadership } = this.#options;
    leadership.assertAvailable();
    const granted = await this.#call(client.leaseGrant(Math.ceil(ttlMilliseconds / 1000), this.#callOptions()));
    return toLease(granted);
  }

  async revoke(id: LeaseId): Promise<{ revision: number }> {
    const { client, leadership } = this.#options;
    leadership.assertAvailable();
    try {
      const { header } = await this.#call(client.leaseRevoke(id, this.#callOptions()));
      return { revision: Number(header.revision) };
    } catch (error) {
      throw error instanceof Error && classifyFailure(error.cause) === "lease" ? new LeaseNotFoundError(id) : error;
    }
  }

  keepAlive(id: LeaseId): Promise<Lease> {
    this.#options.leadership.assertAvailable();
    const result = Promise.withResolvers<Lease>();
    const timer = setTimeout(() => {
      this.#fail(createUnavailableError("etcd did not respond in time", "unknown"));
    }, this.#options.requestTimeoutMilliseconds);
    const waiting = this.#waiting.get(id) ?? [];
    waiting.push({ result, timer });
    this.#waiting.set(id, waiting);
    this.#open().write({ ID: id });
    return result.promise;
  }

  close(): void {
    this.#fail(new StoreClosedError());
  }

  #callOptions(): { timeoutMilliseconds: number } {
    return { timeoutMilliseconds: this.#options.requestTimeoutMilliseconds };
  }

  async #call<Response>(call: Promise<Response>): Promise<Response> {
    try {
      return await call;
    } catch (error) {
      if (classifyFailure(error) !== "lease") this.#options.failed(error);
      throw toStoreError(error);
    }
  }

  #open(): KeepAliveStream {
    if (this.#stream !== undefined) return this.#stream;
    const stream = this.#options.client.leaseKeepAlive();
    stream.on("data", (response: LeaseKeepAliveResponse) => {
      this.#receive(response);
    });
    const onStreamLost = (error: unknown): void => {
      if (this.#stream !== stream) return;
      this.#options.failed(error);
      this.#fail(toStoreError(error));
    };
    stream.on("error", onStreamLost);
    stream.on("end", () => {
      onStreamLost(createUnavailableError("etcd closed the lease keep-alive stream", "unknown"));
    });
    this.#stream = stream;
    return stream;
  }

  #receive(response: LeaseKeepAliveResponse): void {
    const waiting = this.#waiting.get(response.ID);
    const first = waiting?.shift();
    if (waiting?.length === 0) this.#waiting.delete(response.ID);
    if (first === undefined) return;
    clearTimeout(first.timer);
    if (Number(response.TTL) > 0) first.result.resolve(toLease(response));
    else first.result.reject(new LeaseNotFoundError(response.ID));
  }

  /** Closes the stream, because responses could no longer be matched to requests. */
  #fail(error: Error): void {
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
    for (const waiting of this.#waiting.values()) {
      for (const { result, timer } of waiting) {
        clearTimeout(timer);
        result.reject(error);
      }
    }
    this.#waiting.clear();
  }
}

function toLease({ ID, TTL }: Pick<LeaseKeepAliveResponse, "ID" | "TTL">): Lease {
  return { id: ID, ttlMilliseconds: Number(TTL) * 1000 };
}
