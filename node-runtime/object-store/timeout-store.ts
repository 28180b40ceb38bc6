/** Fails an operation on an object store if it makes no progress for a while. */
import type { ObjectVersion, ObjectStore, StoredObject, StoreOwner } from "./object-store.ts";

/** Longer than all attempts of an S3 request together, and than a slow disk needs to flush the page cache. */
const idleMilliseconds = 300_000;
/** For the probe that checks whether an unavailable store has recovered. */
const probeMilliseconds = 10_000;

/**
 * The operations that timed out and are still pending, by location. On a file system each blocks one of libuv's
 * threads, so the location gets no new requests until they finish.
 */
const stalled = new Map<string, Set<Promise<unknown>>>();

export class TimeoutObjectStore implements ObjectStore {
  readonly owner: StoreOwner;
  readonly description: string;
  readonly concurrency: number;
  readonly #store: ObjectStore;
  readonly #limit: number;
  readonly #onRead: ((bytes: number) => void) | undefined;
  /** Buckets of different services can have the same description. */
  readonly #location: string;
  /** The last operation found the store unavailable. */
  #needsProbe = false;

  constructor(store: ObjectStore, limitMilliseconds = idleMilliseconds, onRead?: (bytes: number) => void) {
    this.#onRead = onRead;
    this.owner = store.owner;
    this.description = store.description;
    this.concurrency = store.concurrency;
    this.#store = store;
    this.#limit = limitMilliseconds;
    this.#location = `${store.owner.options} ${store.description}`;
  }

  prepare(create: boolean): Promise<boolean> {
    return this.#run("opening it", () => this.#store.prepare(create));
  }

  put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#run(`writing ${name}`, (timer) => this.#store.put(name, timer.track(content)));
  }

  putIfAbsent(name: string, content: Uint8Array): Promise<boolean> {
    return this.#run(`writing ${name}`, () => this.#store.putIfAbsent(name, content));
  }

  async get(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    const content = await this.#run(`reading ${name}`, ({ touch }) => this.#store.get(name, touch));
    return content && this.#read(name, content);
  }

  list(folder: string): Promise<readonly StoredObject[]> {
    return this.#run(`listing ${folder}`, ({ touch }) => this.#store.list(folder, touch));
  }

  listVersions(start: string): Promise<readonly ObjectVersion[]> {
    return this.#run(
      `listing versions of ${start}`,
      async ({ touch }) => (await this.#store.listVersions?.(start, touch)) ?? [],
    );
  }

  remove(name: string): Promise<void> {
    return this.#run(`removing ${name}`, () => this.#store.remove(name));
  }

  abortUploads(folder: string, namePrefix: string): Promise<void> {
    return this.#run(`cleaning up ${folder}`, () => this.#store.abortUploads(folder, namePrefix));
  }

  close(): Promise<void> {
    return this.#store.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async *#read(name: string, content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const blocks = content[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.#withTimeout(`reading ${name}`, () => blocks.next());
        if (next.done === true) return;
        this.#onRead?.(next.value.length);
        yield next.value;
      }
    } finally {
      // Not awaited, because it queues behind a read that may never finish.
      release(blocks);
    }
  }

  /** After a failure, a probe with a short timeout lets a retry fail fast. */
  async #run<Result>(action: string, work: (timer: IdleTimer) => Promise<Result>): Promise<Result> {
    if (this.#needsProbe) await this.#withTimeout(action, () => this.#store.prepare(false), probeMilliseconds);
    try {
      const result = await this.#withTimeout(action, work);
      this.#needsProbe = false;
      return result;
    } catch (error) {
      this.#needsProbe = this.owner.failureKind(error) === "storage-unavailable";
      throw error;
    }
  }

  async #withTimeout<Result>(
    action: string,
    work: (timer: IdleTimer) => Promise<Result>,
    limit = this.#limit,
  ): Promise<Result> {
    if (stalled.has(this.#location)) throw this.#timeoutError(action, "has not responded to an earlier request yet");
    const timer = new IdleTimer(limit);
    const done = work(timer);
    const outcome = await Promise.race([done.then((result) => ({ result })), timer.expired]).finally(() => {
      timer.stop();
    });
    if (outcome !== undefined) return outcome.result;
    trackStalled(this.#location, done);
    throw this.#timeoutError(action, `has transferred no data for ${limit / 1000} s`);
  }

  #timeoutError(action: string, problem: string): Error {
    return this.owner.createError(
      "storage-unavailable",
      `the ${this.owner.name} storage ${this.description} ${problem}: check that its server is running and reachable (${action})`,
    );
  }
}

/** Measures for how long an operation has made no progress. */
class IdleTimer {
  readonly expired: Promise<undefined>;
  readonly #limit: number;
  #timer: NodeJS.Timeout | undefined;
  #source: AsyncIterator<Uint8Array> | undefined;
  #isExpired = false;
  #expire: () => void = () => undefined;

  constructor(limit: number) {
    this.#limit = limit;
    this.expired = new Promise((resolve) => {
      this.#expire = () => {
        this.#isExpired = true;
        // The stalled store reads no further, so the resources of the content are released here.
        if (this.#source !== undefined) release(this.#source);
        resolve(undefined);
      };
    });
    this.#start();
  }

  /** Restarts the timer for each block. The time that the source needs to produce a block does not count. */
  async *track(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const source = content[Symbol.asyncIterator]();
    this.#source = source;
    try {
      for (;;) {
        this.stop();
        // Truncated content must not look complete to a store that resumes.
        if (this.#isExpired) throw new Error("the operation has timed out");
        const next = await source.next();
        this.#start();
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      if (!this.#isExpired) await source.return?.();
    }
  }

  /** Records progress. */
  readonly touch = (): void => {
    this.stop();
    if (!this.#isExpired) this.#start();
  };

  stop(): void {
    clearTimeout(this.#timer);
  }

  #start(): void {
    this.#timer = setTimeout(this.#expire, this.#limit);
  }
}

function release(blocks: AsyncIterator<Uint8Array>): void {
  blocks.return?.().catch(() => undefined);
}

function trackStalled(store: string, action: Promise<unknown>): void {
  const all = stalled.get(store) ?? new Set();
  stalled.set(store, all.add(action));
  const forget = (): void => {
    all.delete(action);
    if (all.size === 0) stalled.delete(store);
  };
  action.then(forget, forget);
}
