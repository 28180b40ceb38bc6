/** Calls from the main thread to the libp2p worker. */
import { P2pError } from "./errors.ts";
import type { CallMessage, CallName, FromWorker, ToWorker, WorkerCalls } from "./protocol.ts";

interface PendingCall {
  resolve: (result: WorkerCalls[CallName]["answer"]) => void;
  reject: (error: Error) => void;
}

export class WorkerRpc {
  readonly #send: (message: ToWorker) => boolean;
  readonly #pending = new Map<number, PendingCall>();
  #nextId = 1;

  constructor(send: (message: ToWorker) => boolean) {
    this.#send = send;
  }

  /** @throws P2pError, or the signal's reason if it aborts */
  async call<Name extends CallName>(
    name: Name,
    argument: WorkerCalls[Name]["argument"],
    signal: AbortSignal | undefined,
  ): Promise<WorkerCalls[Name]["answer"]> {
    signal?.throwIfAborted();
    const id = this.#nextId++;
    const { promise, resolve, reject } = Promise.withResolvers<WorkerCalls[CallName]["answer"]>();
    this.#pending.set(id, { resolve, reject });
    const cancel = (): void => {
      this.#send({ kind: "cancel", id });
      this.#pending.delete(id);
      reject(signal?.reason instanceof Error ? signal.reason : new P2pError("deadline-exceeded", "it was cancelled"));
    };
    signal?.addEventListener("abort", cancel, { once: true });
    try {
      // The signature guarantees that the argument matches the name.
      if (!this.#send({ kind: "call", id, name, argument } as CallMessage)) {
        throw new P2pError("p2p-unavailable", "the libp2p host is not running");
      }
      return await promise;
    } finally {
      this.#pending.delete(id);
      signal?.removeEventListener("abort", cancel);
    }
  }

  settle(message: Extract<FromWorker, { kind: "answer" | "failure" }>): void {
    const pending = this.#pending.get(message.id);
    if (message.kind === "answer") pending?.resolve(message.answer);
    else pending?.reject(new P2pError(message.code, message.message));
  }

  /** Rejects all pending calls after the worker has exited. */
  rejectAll(): void {
    for (const { reject } of this.#pending.values()) {
      reject(new P2pError("p2p-unavailable", "the libp2p worker exited before it responded"));
    }
    this.#pending.clear();
  }
}
