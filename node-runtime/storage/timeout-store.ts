/** Ends what hangs: where nothing has moved between a node and a place for a while, what was asked of the place fails. */
import { BackupError } from "../backup/errors.ts";
import type { ObjectVersion, Place, StoredObject } from "./object-store.ts";

/** Longer than a bucket's own limits take with all attempts, and than a slow disk takes for what lies in memory. */
const silenceMilliseconds = 300_000;
/** For the question whether a place answers again. */
const askMilliseconds = 10_000;

/**
 * What was given up and hangs still, by place. In a folder each of them holds a thread of libuv, and the whole node has
 * four: until they end, nothing more is asked of that place.
 */
const hanging = new Map<string, Set<Promise<unknown>>>();

/** A place whose every answer comes, or fails, in finite time. */
export class PatientPlace implements Place {
  readonly description: string;
  readonly #place: Place;
  readonly #limit: number;
  /** It could not be reached the last time, or didn't answer. */
  #isDoubtful = false;

  constructor(place: Place, limitMilliseconds = silenceMilliseconds) {
    this.description = place.description;
    this.#place = place;
    this.#limit = limitMilliseconds;
  }

  prepare(create: boolean): Promise<boolean> {
    return this.#ask("opening it", () => this.#place.prepare(create));
  }

  put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#ask(`writing ${name}`, (silence) => this.#place.put(name, silence.broken(content)));
  }

  putNew(name: string, content: Uint8Array): Promise<boolean> {
    return this.#ask(`writing ${name}`, () => this.#place.putNew(name, content));
  }

  async get(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    const content = await this.#ask(`reading ${name}`, () => this.#place.get(name));
    return content && this.#read(name, content);
  }

  list(folder: string): Promise<readonly StoredObject[]> {
    return this.#ask(`listing ${folder}`, () => this.#place.list(folder));
  }

  listVersions(start: string): Promise<readonly ObjectVersion[]> {
    return this.#ask(`listing versions of ${start}`, async () => (await this.#place.listVersions?.(start)) ?? []);
  }

  remove(name: string): Promise<void> {
    return this.#ask(`removing ${name}`, () => this.#place.remove(name));
  }

  endUnfinished(folder: string): Promise<void> {
    return this.#ask(`tidying ${folder}`, () => this.#place.endUnfinished(folder));
  }

  close(): Promise<void> {
    return this.#place.close();
  }

  async *#read(name: string, content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const blocks = content[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.#within(`reading ${name}`, () => blocks.next());
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      // Not waited for: it comes after a block that may never come.
      release(blocks);
    }
  }

  /** Whoever tries again learns soon that the place is still away. */
  async #ask<Result>(deed: string, work: (silence: Silence) => Promise<Result>): Promise<Result> {
    if (this.#isDoubtful) await this.#within(deed, () => this.#place.prepare(false), askMilliseconds);
    try {
      const result = await this.#within(deed, work);
      this.#isDoubtful = false;
      return result;
    } catch (error) {
      this.#isDoubtful = error instanceof BackupError && error.code === "backup-storage-unavailable";
      throw error;
    }
  }

  async #within<Result>(
    deed: string,
    work: (silence: Silence) => Promise<Result>,
    limit = this.#limit,
  ): Promise<Result> {
    if (hanging.has(this.description)) throw this.#silent(deed, "has not answered yet what it was asked before");
    const silence = new Silence(limit);
    const done = work(silence);
    const outcome = await Promise.race([done.then((result) => ({ result })), silence.tooLong]).finally(() => {
      silence.end();
    });
    if (outcome !== undefined) return outcome.result;
    remember(this.description, done);
    throw this.#silent(deed, `has moved nothing for ${limit / 1000} s`);
  }

  #silent(deed: string, what: string): BackupError {
    return new BackupError(
      "backup-storage-unavailable",
      `the backup storage ${this.description} ${what}: check that its server runs and can be reached (${deed})`,
    );
  }
}

/** The time in which a place takes and gives nothing. */
class Silence {
  readonly tooLong: Promise<undefined>;
  readonly #limit: number;
  #timer: NodeJS.Timeout | undefined;
  #source: AsyncIterator<Uint8Array> | undefined;
  #over = false;
  #giveUp: () => void = () => undefined;

  constructor(limit: number) {
    this.#limit = limit;
    this.tooLong = new Promise((resolve) => {
      this.#giveUp = () => {
        this.#over = true;
        // Who waits for the place doesn't read on: what the content is made of is let go here.
        if (this.#source !== undefined) release(this.#source);
        resolve(undefined);
      };
    });
    this.#begin();
  }

  /** The same content: each block that is asked for breaks the silence, and making one doesn't count. */
  async *broken(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const source = content[Symbol.asyncIterator]();
    this.#source = source;
    try {
      for (;;) {
        this.end();
        // What was cut off must not look whole to a place that wakes up.
        if (this.#over) throw new Error("it was given up");
        const next = await source.next();
        this.#begin();
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      if (!this.#over) await source.return?.();
    }
  }

  end(): void {
    clearTimeout(this.#timer);
  }

  #begin(): void {
    this.#timer = setTimeout(this.#giveUp, this.#limit);
  }
}

function release(blocks: AsyncIterator<Uint8Array>): void {
  blocks.return?.().catch(() => undefined);
}

function remember(place: string, deed: Promise<unknown>): void {
  const all = hanging.get(place) ?? new Set();
  hanging.set(place, all.add(deed));
  const forget = (): void => {
    all.delete(deed);
    if (all.size === 0) hanging.delete(place);
  };
  deed.then(forget, forget);
}
