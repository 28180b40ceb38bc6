/**
 * Stores an object of any size as segments: `NAME`, `NAME.segment-1` and so on. Larger S3 parts would also raise the limit,
 * but they need more memory. Only a single segment is written atomically, so the caller must verify the size.
 */
import type { ObjectStore, ObjectVersion, StoredObject, StoreOwner } from "./object-store.ts";

/** S3's 10,000 parts of 8 MiB. It is part of the stored format: only a segment of this size can have a successor. */
const defaultSegmentBytes = 10_000 * 8 * 1024 ** 2;

function segmentName(name: string, index: number): string {
  return index === 0 ? name : `${name}.segment-${index}`;
}

export class SegmentedObjectStore implements ObjectStore {
  readonly owner: StoreOwner;
  readonly description: string;
  readonly concurrency: number;
  readonly #store: ObjectStore;
  readonly #segmentBytes: number;
  /** The last segment of each large object that was written or listed, so that a removal needs no listing. */
  readonly #lastSegments = new Map<string, number>();

  constructor(store: ObjectStore, segmentBytes = defaultSegmentBytes) {
    this.owner = store.owner;
    this.description = store.description;
    this.concurrency = store.concurrency;
    this.#store = store;
    this.#segmentBytes = segmentBytes;
  }

  async put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const source = content[Symbol.asyncIterator]();
    const surplus: Uint8Array[] = [];
    async function* take(bytes: number): AsyncGenerator<Uint8Array> {
      for (let left = bytes; left >= 0;) {
        const block = surplus.pop() ?? ((await source.next()).value as Uint8Array | undefined);
        if (block === undefined) return;
        if (block.length > left) surplus.push(block.subarray(left));
        yield block.subarray(0, left);
        left -= block.length;
      }
    }
    try {
      for (let index = 0; index === 0 || surplus.length > 0; index += 1) {
        this.#rememberSegment(name, index);
        await this.#store.put(segmentName(name, index), take(this.#segmentBytes));
      }
    } finally {
      await source.return?.();
    }
  }

  async get(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    const first = await this.#store.get(name);
    return first && this.#read(name, first);
  }

  async list(folder: string): Promise<readonly StoredObject[]> {
    const objects = new Map<string, StoredObject>();
    for (const segment of await this.#store.list(folder)) {
      const [, name = segment.name, index = 0] = /^(.+)\.segment-(\d{1,5})$/.exec(segment.name) ?? [];
      this.#rememberSegment(name, Number(index));
      const known = objects.get(name);
      objects.set(name, { ...segment, ...known, name, sizeBytes: segment.sizeBytes + (known?.sizeBytes ?? 0) });
    }
    return [...objects.values()];
  }

  async remove(name: string): Promise<void> {
    for (let index = this.#lastSegments.get(name) ?? 0; index >= 0; index -= 1) {
      await this.#store.remove(segmentName(name, index));
    }
    this.#lastSegments.delete(name);
  }

  prepare(create: boolean): Promise<boolean> {
    return this.#store.prepare(create);
  }

  putIfAbsent(name: string, content: Uint8Array): Promise<boolean> {
    return this.#store.putIfAbsent(name, content);
  }

  async listVersions(start: string): Promise<readonly ObjectVersion[]> {
    return (await this.#store.listVersions?.(start)) ?? [];
  }

  abortUploads(folder: string, namePrefix: string): Promise<void> {
    return this.#store.abortUploads(folder, namePrefix);
  }

  close(): Promise<void> {
    return this.#store.close();
  }

  async *#read(name: string, first: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let segment: AsyncIterable<Uint8Array> | undefined = first;
    for (let index = 1; segment !== undefined; index += 1) {
      let bytes = 0;
      for await (const block of segment) {
        bytes += block.length;
        yield block;
      }
      segment = bytes === this.#segmentBytes ? await this.#store.get(segmentName(name, index)) : undefined;
    }
  }

  #rememberSegment(name: string, index: number): void {
    if (index > (this.#lastSegments.get(name) ?? 0)) this.#lastSegments.set(name, index);
  }
}
