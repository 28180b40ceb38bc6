/** Calls the methods of an object in a worker thread. Calls of one event loop turn share messages, as do replies. */
import { type MessagePort, parentPort, Worker, type WorkerOptions } from "node:worker_threads";
import { ApiProblem } from "../../http/problem.ts";

type Call = [id: number, method: string, args: unknown[]];
type Reply = [id: number, result: unknown, failure?: Failure];

/** Structured cloning drops an error's own properties, so they are sent separately. */
interface Failure {
  message: string;
  stack?: string | undefined;
  /** SQLite's result code. */
  errcode?: unknown;
  problem?: { code: string; title: string; status: number; members: Record<string, unknown> };
}

/** The parent can respond to these while the worker runs the next calls. */
const repliesPerMessage = 4;

type Methods<Api> = { [Name in keyof Api]: (...args: never[]) => unknown };

function createBatcher(
  port: Pick<MessagePort, "postMessage">,
  maxItems = () => Infinity,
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

/**
 * Serves the calls of the parent thread.
 * @param listMoved returns the buffers of a result that are moved instead of copied
 */
export function serve<Api extends Methods<Api>>(
  api: Api,
  listMoved?: (method: string, result: unknown) => ArrayBuffer[],
): void {
  if (parentPort === null) throw new Error("this module must run in a worker thread");
  const send = createBatcher(parentPort, () => repliesPerMessage);
  const run = async ([id, method, args]: Call): Promise<void> => {
    try {
      const result = await api[method as keyof Api](...(args as never[]));
      send([id, result], listMoved?.(method, result));
    } catch (error) {
      send([id, undefined, toFailure(error as Error)]);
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
  const { message, stack } = error;
  if (!(error instanceof ApiProblem))
    return { message, stack, errcode: "errcode" in error ? error.errcode : undefined };
  const { code, title, statusCode: status, members } = error;
  return { message, problem: { code, title, status, members } };
}

function toError({ message, problem, ...rest }: Failure): Error {
  return problem === undefined
    ? Object.assign(new Error(message), rest)
    : new ApiProblem(problem, message, { members: problem.members });
}

export class WorkerClient<Api extends Methods<Api>> {
  readonly #worker: Worker;
  readonly #send: (call: Call) => void;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #exit = new AbortController();
  #nextId = 0;

  /** @param callsPerMessage a limit lets the worker start while this thread is still preparing further calls */
  constructor(url: URL, options: WorkerOptions = {}, callsPerMessage?: () => number) {
    this.#worker = new Worker(url, options);
    this.#send = createBatcher(this.#worker, callsPerMessage);
    this.#worker.on("message", (replies: Reply[]) => {
      for (const [id, result, failure] of replies) {
        const pending = this.#pending.get(id);
        this.#pending.delete(id);
        if (failure === undefined) pending?.resolve(result);
        else pending?.reject(toError(failure));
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
