/** Calls the methods of an object in a worker thread. Calls of one event loop turn can share messages, as can replies. */
import { type MessagePort, parentPort, type Worker } from "node:worker_threads";

type Call = [id: number, method: string, args: unknown[]];
type Reply = [id: number, result: unknown, failure?: Failure];

/** Structured cloning drops an error's own properties, so they are sent separately. */
interface Failure {
  message: string;
  name: string;
  stack: string | undefined;
  properties: object;
}

type Methods<Api> = { [Name in keyof Api]: (...args: never[]) => unknown };

function createBatcher(
  port: Pick<MessagePort, "postMessage">,
  maxItems: () => number,
): (item: Call | Reply, moved?: readonly ArrayBuffer[]) => void {
  const buffers: ArrayBuffer[] = [];
  let items: (Call | Reply)[] = [];
  const flush = (): void => {
    if (items.length > 0) port.postMessage(items, buffers.splice(0));
    items = [];
  };
  return (item, moved = []) => {
    buffers.push(...moved);
    if (items.push(item) === 1) setImmediate(flush);
    if (items.length >= maxItems()) flush();
  };
}

interface ServeOptions {
  /** Default 1. The parent can respond to these while the worker runs the next calls. */
  repliesPerMessage?: number;
  /** Returns the buffers of a result that are moved instead of copied. */
  listMoved?: (method: string, result: unknown) => ArrayBuffer[];
}

/** Serves the calls of the parent thread. They start in the order in which they were made. */
export function serve<Api extends Methods<Api>>(api: Api, options: ServeOptions = {}): void {
  const { repliesPerMessage = 1, listMoved } = options;
  if (parentPort === null) throw new Error("this module must run in a worker thread");
  const send = createBatcher(parentPort, () => repliesPerMessage);
  const run = async ([id, method, args]: Call): Promise<void> => {
    try {
      const result = await api[method as keyof Api](...(args as never[]));
      send([id, result], listMoved?.(method, result));
    } catch (error) {
      send([id, undefined, toFailure(error instanceof Error ? error : new Error(String(error)))]);
    }
  };
  // One message per turn of the event loop. Node.js would deliver up to 1,000, which starves the calls that have yielded.
  const messages: Call[][] = [];
  const runNext = (): void => {
    for (const call of messages.shift() ?? []) void run(call);
    if (messages.length > 0) setImmediate(runNext);
  };
  parentPort.on("message", (calls: Call[]) => {
    if (messages.push(calls) === 1) setImmediate(runNext);
  });
}

function toFailure(error: Error): Failure {
  const { message, name, stack, ...properties } = error;
  try {
    return { message, name, stack, properties: structuredClone(properties) };
  } catch {
    // A reply that cannot be cloned would end the thread.
    return { message, name, stack, properties: {} };
  }
}

function toError({ message, name, stack, properties }: Failure, errorClass?: { prototype: Error }): Error {
  const error = Object.assign(new Error(message), properties, { name, stack });
  if (errorClass !== undefined) Object.setPrototypeOf(error, errorClass.prototype);
  return error;
}

interface ClientOptions<Event> {
  /** Default 1. A limit lets the worker start while this thread is still preparing further calls. */
  callsPerMessage?: () => number;
  /** The classes that errors keep, by the error's `name`. Other errors keep only their properties. */
  errorClasses?: Readonly<Record<string, { prototype: Error }>>;
  /** Returns the buffers among a call's arguments that are moved instead of copied. */
  listMoved?: (args: readonly unknown[]) => ArrayBuffer[];
  /** Receives the messages that the worker posts itself, which must not be arrays. */
  onEvent?: (event: Event) => void;
}

export class WorkerClient<Api extends Methods<Api>, Event = never> {
  readonly #worker: Worker;
  readonly #send: (call: Call) => void;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #exit = new AbortController();
  #nextId = 0;

  constructor(worker: Worker, options: ClientOptions<Event> = {}) {
    const { callsPerMessage = () => 1, errorClasses, listMoved, onEvent } = options;
    const send = createBatcher(worker, callsPerMessage);
    this.#worker = worker;
    this.#send = (call) => {
      send(call, listMoved?.(call[2]));
    };
    this.#worker.on("message", (message: Reply[] | Event) => {
      if (!Array.isArray(message)) {
        onEvent?.(message);
        return;
      }
      for (const [id, result, failure] of message) {
        const pending = this.#pending.get(id);
        this.#pending.delete(id);
        if (failure === undefined) pending?.resolve(result);
        else pending?.reject(toError(failure, errorClasses?.[failure.name]));
      }
    });
    this.#worker.once("error", (error) => {
      this.#fail(error);
    });
    this.#worker.once("exit", () => {
      this.#fail(new Error("the worker thread has stopped"));
    });
  }

  /** Aborts with the cause when the thread ends. */
  get exited(): AbortSignal {
    return this.#exit.signal;
  }

  call<Name extends keyof Api & string>(
    method: Name,
    ...args: Parameters<Api[Name]>
  ): Promise<Awaited<ReturnType<Api[Name]>>> {
    if (this.exited.aborted) return Promise.reject(this.exited.reason as Error);
    const pending = Promise.withResolvers<unknown>();
    this.#nextId += 1;
    this.#pending.set(this.#nextId, pending);
    this.#send([this.#nextId, method, args]);
    return pending.promise as Promise<Awaited<ReturnType<Api[Name]>>>;
  }

  async terminate(): Promise<void> {
    await this.#worker.terminate();
  }

  #fail(error: unknown): void {
    this.#exit.abort(error);
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
  }
}

/** A thread that starts with the first call, and ends when it has been idle, which returns its heap. */
export class OnDemandWorker<Api extends Methods<Api>> {
  /** The number of calls in progress. */
  pending = 0;
  readonly #start: () => WorkerClient<Api>;
  readonly #idleMilliseconds: number;
  #client: WorkerClient<Api> | undefined;
  #idle: NodeJS.Timeout | undefined;

  constructor(start: () => WorkerClient<Api>, idleMilliseconds: number) {
    this.#start = start;
    this.#idleMilliseconds = idleMilliseconds;
  }

  readonly call: WorkerClient<Api>["call"] = (method, ...args) => {
    clearTimeout(this.#idle);
    if (this.#client === undefined || this.#client.exited.aborted) this.#client = this.#start();
    const result = this.#client.call(method, ...args);
    this.pending += 1;
    return result.finally(() => {
      this.pending -= 1;
      if (this.pending === 0) this.#idle = setTimeout(() => void this.close(), this.#idleMilliseconds).unref();
    });
  };

  /** Terminates the thread. Calls in progress fail. */
  async close(): Promise<void> {
    clearTimeout(this.#idle);
    const client = this.#client;
    this.#client = undefined;
    await client?.terminate();
  }
}
