/** One watch of the store, for the indexes that a node keeps in memory. */
import { Watermark } from "../../common/watermark.ts";
import type { Store, WatchEvent } from "../../store/store.ts";
import { keys } from "./layout.ts";

interface Subscriber {
  apply(event: WatchEvent): void;
  /** The watch has ended, so events will be missed. */
  reset(): void;
}

const catchUpMilliseconds = 10_000;

export class ChangeFeed {
  readonly #store: Pick<Store, "range" | "watch">;
  readonly #subscribers: Subscriber[] = [];
  /** Undefined while there is no watch. */
  #followed: Watermark | undefined;

  constructor(store: Pick<Store, "range" | "watch">) {
    this.#store = store;
  }

  subscribe(subscriber: Subscriber): void {
    this.#subscribers.push(subscriber);
  }

  /** Follows the store until the signal aborts or the watch fails. */
  async follow(signal: AbortSignal): Promise<void> {
    const revision = await this.#readRevision();
    const followed = (this.#followed = new Watermark());
    followed.advance(revision);
    try {
      // Only a watch of all keys reports every revision.
      for await (const batch of this.#store.watch({ prefix: "", fromRevision: revision + 1, joined: true, signal })) {
        for (const event of batch.events) for (const subscriber of this.#subscribers) subscriber.apply(event);
        followed.advance(batch.revision);
      }
    } finally {
      this.#followed = undefined;
      for (const subscriber of this.#subscribers) subscriber.reset();
      followed.rejectWaiters(new Error("the watch has ended"));
    }
  }

  /** @returns whether the subscribers have received all changes that were committed before this call */
  async catchUp(): Promise<boolean> {
    const followed = this.#followed;
    try {
      await followed?.reach(await this.#readRevision(), AbortSignal.timeout(catchUpMilliseconds));
      return followed !== undefined && followed === this.#followed;
    } catch {
      return false;
    }
  }

  async #readRevision(): Promise<number> {
    return (await this.#store.range({ prefix: keys.epoch, keysOnly: true })).revision;
  }
}
