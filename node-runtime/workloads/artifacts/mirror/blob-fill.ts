/** Stores a blob from an upstream at the upstream's pace. Any number of clients receive it while it arrives. */
import type { BlockRef } from "../blocks/block.ts";
import type { BlobRef } from "../content.ts";
import type { ArtifactContext } from "../context.ts";
import type { Body } from "../uploads.ts";

export class BlobFill {
  /** Undefined if the upstream has not declared it. */
  readonly size: number | undefined;
  /** Resolves when the digest is verified and the repository has the blob. */
  readonly stored: Promise<BlobRef>;
  /** Resolves when the cluster has accepted the upload, so that a full disk or quota still gets an error response. */
  readonly admitted: Promise<unknown>;
  readonly #blocks: BlockRef[] = [];
  #hasEnded = false;
  #progress = Promise.withResolvers<undefined>();

  constructor(body: Body, upload: (body: Body) => Promise<BlobRef>) {
    this.size = body.length;
    const onStored = (block: BlockRef): void => {
      this.#blocks.push(block);
      this.#notify();
    };
    const onEnd = (): void => {
      this.#hasEnded = true;
      this.#notify();
    };
    const started = Promise.withResolvers<undefined>();
    const chunks = (async function* (): AsyncGenerator<Buffer, void> {
      started.resolve(undefined);
      yield* body.chunks;
    })();
    this.stored = upload({ chunks, length: body.length, onStored });
    this.admitted = Promise.race([started.promise, this.stored]);
    this.admitted.catch(() => undefined);
    this.stored.then(onEnd, onEnd);
  }

  #notify(): void {
    this.#progress.resolve(undefined);
    this.#progress = Promise.withResolvers();
  }

  /**
   * Yields the whole blob, like `Content.read`. The last block waits for the digest, so no client gets all of a wrong blob.
   * @throws ApiProblem, StoreError
   */
  async *read({ store, content }: ArtifactContext): AsyncGenerator<Buffer, void> {
    // The headers go first, because containerd waits only 30 s for them.
    yield Buffer.alloc(0);
    let start = 0;
    for (let index = 0; !this.#hasEnded;) {
      const block = this.#blocks[index];
      if (block === undefined || start + block.size >= (this.size ?? 0)) {
        await this.#progress.promise;
        continue;
      }
      try {
        yield* content.readBlock(block);
      } catch {
        // If the cluster has the blob already, these blocks are deleted at the end.
        break;
      }
      index += 1;
      start += block.size;
    }
    const blob = await this.stored;
    yield* content.read(store, blob, { start, end: blob.size });
  }
}
