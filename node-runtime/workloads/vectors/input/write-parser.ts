/** Parses large write requests in a worker thread, because a full batch would block searches for a second. */
import { Mutex } from "../../../common/mutex.ts";
import { workerUrl } from "../../../common/worker-url.ts";
import { WorkerClient } from "../worker-rpc.ts";
import { type ParsedWrite, type ParseOptions, parseWrite } from "./documents.ts";
import type { ParseApi } from "./parse-worker.ts";

/** Parsing this much takes about a millisecond. */
const maxInlineBytes = 128 * 1024;

/** Ending the idle thread returns its heap. */
const idleMilliseconds = 5_000;

export class WriteParser {
  /** One body at a time, which bounds the thread's memory. */
  readonly #mutex = new Mutex();
  #worker: WorkerClient<ParseApi> | undefined;
  #idle: NodeJS.Timeout | undefined;

  async parse(body: Buffer, options: ParseOptions): Promise<ParsedWrite> {
    if (body.length <= maxInlineBytes) return parseWrite(body, options);
    return this.#mutex.runExclusive(async () => {
      clearTimeout(this.#idle);
      if (this.#worker === undefined || this.#worker.exited.aborted) {
        this.#worker = new WorkerClient(workerUrl("./parse-worker", import.meta.url));
      }
      try {
        return await this.#worker.call("parse", body, options);
      } finally {
        this.#idle = setTimeout(() => void this.close(), idleMilliseconds).unref();
      }
    });
  }

  async close(): Promise<void> {
    clearTimeout(this.#idle);
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.terminate();
  }
}
