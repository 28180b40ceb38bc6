/** Parses large write requests in a worker thread, because a full batch would block searches for a second. */
import { Worker } from "node:worker_threads";
import { ApiProblem } from "../../../http/problem.ts";
import { maxErrors } from "../../../http/error-handlers.ts";
import { Mutex } from "../../../common/mutex.ts";
import { workerUrl } from "../../../common/worker-url.ts";
import { OnDemandWorker, WorkerClient } from "../../../common/worker-rpc.ts";
import { BatchSplitter } from "./batch-splitter.ts";
import { smallBodyBytes } from "./fields.ts";
import {
  type ParsedWrite,
  type ParseOptions,
  type DocumentError,
  type DocumentInput,
  type ParsedItems,
} from "./documents.ts";
import { parseApi } from "./formats.ts";

/** Parsing this much takes about a millisecond. */
const maxInlineBytes = 128 * 1024;

const workerFile = workerUrl("./parse-worker", import.meta.url);
const idleMilliseconds = 5_000;

export class WriteParser {
  /** One body at a time, which bounds the thread's memory. */
  readonly #mutex = new Mutex();
  readonly #worker = new OnDemandWorker<typeof parseApi>(
    () => new WorkerClient(new Worker(workerFile), { errorClasses: { ApiProblem } }),
    idleMilliseconds,
  );

  async parse(body: Buffer, options: ParseOptions): Promise<ParsedWrite> {
    if (body.length <= maxInlineBytes) return parseApi.parse(body, options);
    return this.#mutex.runExclusive(() => this.#worker.call("parse", body, options));
  }

  /**
   * Parses a batch while it arrives.
   * @returns its documents, and the body without them
   */
  async parseBatch(
    chunks: AsyncIterable<Buffer>,
    options: ParseOptions,
  ): Promise<{ items: ParsedItems; envelope: Buffer }> {
    const splitter = new BatchSplitter(options);
    const documents: DocumentInput[] = [];
    const errors: DocumentError[] = [];
    let texts: (Buffer | null)[] = [];
    let bytes = 0;
    const flush = async (): Promise<void> => {
      const part = texts;
      const first = splitter.count - texts.length;
      texts = [];
      bytes = 0;
      if (errors.length >= maxErrors && options.partial !== true) return;
      const parsed = await this.parsePart(part, first, options);
      for (const document of parsed.documents) documents.push(document);
      for (const error of parsed.errors) errors.push(error);
    };
    for await (const chunk of chunks) {
      for (const text of splitter.push(chunk)) {
        texts.push(text);
        bytes += text?.length ?? 0;
      }
      if (bytes >= smallBodyBytes) await flush();
    }
    await flush();
    return { items: { count: splitter.count, documents, errors }, envelope: splitter.end() };
  }

  /** @param texts null for a document that is too large */
  async parsePart(texts: readonly (Buffer | null)[], first: number, options: ParseOptions): Promise<ParsedItems> {
    const bytes = texts.reduce((sum, text) => sum + (text?.length ?? 0), 0);
    if (bytes <= maxInlineBytes) return parseApi.parseBatchPart(texts, first, options);
    return this.#mutex.runExclusive(() => this.#worker.call("parseBatchPart", texts, first, options));
  }

  close(): Promise<void> {
    return this.#worker.close();
  }
}
