/** Reads etcd's state in pages at one revision, without blocking writes. */
import { RevisionCompactedError, StoreClosedError } from "../../store/errors.ts";
import type { EtcdClient } from "../../store/etcd/client.ts";
import { absentKey, allKeys } from "../../store/etcd/convert.ts";
import { isCompacted, toReadError } from "../../store/etcd/failures.ts";
import type { RangeRequest, RangeResponse } from "../../store/etcd/generated/messages.ts";
import type { Store, WatchEvent } from "../../store/store.ts";
import { getEventRevision } from "../../store/watcher.ts";
import type { ChangeLines } from "../repository/lines.ts";
import type { ChangeBatch, StateEntry, StateImage, StateSource } from "../types.ts";
import { ReadBarriers } from "./barriers.ts";
import { addEvent, isExcluded, stateChanges } from "./changes.ts";

/** Target page size. */
const pageBytes = 1024 * 1024;
const firstPageKeys = 64;
const maximumPageKeys = 4096;

interface EtcdSourceOptions {
  store: Pick<Store, "watch">;
  client: Pick<EtcdClient, "range">;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/**
 * Image pages are read during iteration. If the revision is compacted in the meantime, iteration throws a
 * RevisionCompactedError and the caller must open a new image.
 */
export function etcdSource(options: EtcdSourceOptions): StateSource {
  return {
    image: () => openImage(options),
    changes: (fromRevision, signal) => timedChanges(options, fromRevision, signal),
  };
}

async function* timedChanges(
  { store, client, now }: EtcdSourceOptions,
  fromRevision: number,
  signal: AbortSignal,
): AsyncGenerator<ChangeBatch, void> {
  const barriers = new ReadBarriers(async () => Number((await client.range({ key: absentKey })).header.revision), now);
  const add = (events: readonly WatchEvent[], lines: ChangeLines): void => {
    const [first] = events;
    if (first !== undefined) lines.setTimes(lines.at, barriers.earliest(getEventRevision(first)));
    for (const event of events) addEvent(event, lines);
  };
  try {
    yield* stateChanges(store.watch({ prefix: "", fromRevision, previousValue: true, joined: true, signal }), add, now);
  } finally {
    barriers.close();
  }
}

/** The first page is a linearizable read that fixes the revision, so the image has all earlier acknowledged writes. */
async function openImage({ client, now }: EtcdSourceOptions): Promise<StateImage> {
  const first = await client.range({ ...allKeys, limit: firstPageKeys }).catch((error: unknown) => {
    throw toReadError(error);
  });
  const revision = Number(first.header.revision);
  const closed = new AbortController();
  const { signal } = closed;

  // Also linearizable, because the client may have switched to an endpoint that is lagging.
  async function read(request: RangeRequest): Promise<RangeResponse> {
    signal.throwIfAborted();
    try {
      return await client.range(request, { signal });
    } catch (error) {
      signal.throwIfAborted();
      if (isCompacted(error)) throw new RevisionCompactedError(revision, null);
      throw toReadError(error);
    }
  }

  async function* readPages(): AsyncGenerator<readonly StateEntry[], void> {
    let page = first;
    for (;;) {
      signal.throwIfAborted();
      const entries = page.kvs.flatMap(({ key: bytes, value, lease }): StateEntry[] => {
        const key = bytes.toString();
        return lease !== "0" || isExcluded(key) ? [] : [{ key, value: value.toString() }];
      });
      if (entries.length > 0) yield entries;
      const last = page.kvs.at(-1);
      if (!page.more || last === undefined) return;
      page = await read({
        key: Buffer.concat([last.key, Buffer.from([0])]),
        range_end: allKeys.range_end,
        limit: nextLimit(page),
        revision,
      });
    }
  }

  const close = (): Promise<void> => {
    closed.abort(new StoreClosedError());
    return Promise.resolve();
  };
  return { revision, at: new Date(now()), entries: readPages, close };
}

function nextLimit({ kvs }: RangeResponse): number {
  const bytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
  return Math.max(1, Math.min(maximumPageKeys, Math.round((pageBytes * kvs.length) / bytes)));
}
