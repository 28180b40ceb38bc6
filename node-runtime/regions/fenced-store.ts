/**
 * The store that clients use in a region. A write is committed only while the region is the primary, and acknowledged only
 * while its lease is valid. Revisions are shifted above all those of earlier primaries, so that fencing tokens keep
 * increasing and a revision from before a change of primary never matches again.
 */
import type { ApiProblem } from "../http/problem.ts";
import { RevisionCompactedError, type WriteOutcome } from "../store/errors.ts";
import { forwardingStore } from "../store/forwarding-store.ts";
import type { Compare, Entry, OperationResult, Store, TxnRequest, WatchEvent, WatchOptions } from "../store/store.ts";
import { stateKey, stateUnchanged } from "./state.ts";

/** A node's view of its region's role. */
export interface Fence {
  /** Returns the revision of the state that marks the region as primary; undefined if it is not, or the lease has expired. */
  primaryRevision(): number | undefined;
  shift(): number;
  rejection(outcome: WriteOutcome): ApiProblem;
}

export function fencedStore(store: Store, fence: Fence): Store {
  const overrides: Partial<Store> = {
    get: async (key, options) => {
      const shift = fence.shift();
      return shifted(await store.get(key, options), shift);
    },
    range: async (options) => {
      const shift = fence.shift();
      const { entries, more, revision } = await store.range(options);
      return { entries: entries.map((entry) => shifted(entry, shift)), more, revision: revision + shift };
    },
    txn: (request) => fencedTxn(store, fence, request),
    watch: (options) => shiftedWatch(store, options, fence.shift()),
    compact: (revision) => store.compact(revision - fence.shift()),
  };
  return forwardingStore(store, overrides, 1);
}

async function fencedTxn(store: Store, fence: Fence, request: TxnRequest) {
  const { compare = [], else: otherwise = [] } = request;
  if (otherwise.some(({ operation }) => operation !== "get" && operation !== "range")) {
    throw new Error("`else` also runs if the region is not the primary, so it must only read");
  }
  const held = fence.primaryRevision();
  if (held === undefined) throw fence.rejection("not-applied");
  const shift = fence.shift();
  const { succeeded, revision, results } = await store.txn({
    ...request,
    compare: [...compare.map((each) => unshifted(each, shift)), stateUnchanged(held)],
    else: [...otherwise, { operation: "get", key: stateKey }],
  });
  const state = succeeded ? undefined : results.at(-1);
  if (state?.operation === "get" && state.entry?.modRevision !== held) throw fence.rejection("not-applied");
  if (fence.primaryRevision() !== held) throw fence.rejection(succeeded ? "unknown" : "not-applied");
  const own = succeeded ? results : results.slice(0, -1);
  return { succeeded, revision: revision + shift, results: own.map((result) => shiftedResult(result, shift)) };
}

/** A revision of an earlier primary compares as lower than that of every key, and never as equal. */
function unshifted(compare: Compare, shift: number): Compare {
  if ((compare.target !== "modRevision" && compare.target !== "createRevision") || compare.value === 0) return compare;
  if (compare.value > shift) return { ...compare, value: compare.value - shift };
  const value = { "=": Number.MAX_SAFE_INTEGER, "!=": Number.MAX_SAFE_INTEGER, ">": 0, "<": 1 }[compare.operator];
  return { ...compare, value };
}

function shifted<Found extends Entry | null>(entry: Found, shift: number): Found {
  return entry && { ...entry, createRevision: entry.createRevision + shift, modRevision: entry.modRevision + shift };
}

function shiftedResult(result: OperationResult, shift: number): OperationResult {
  switch (result.operation) {
    case "put":
    case "delete":
      return { ...result, previous: shifted(result.previous, shift) };
    case "deleteRange":
      return { ...result, previous: result.previous.map((entry) => shifted(entry, shift)) };
    case "get":
      return { ...result, entry: shifted(result.entry, shift) };
    case "range":
      return { ...result, entries: result.entries.map((entry) => shifted(entry, shift)) };
  }
}

async function* shiftedWatch(store: Store, options: WatchOptions, shift: number) {
  const { fromRevision } = options;
  if (fromRevision !== undefined && fromRevision <= shift) throw new RevisionCompactedError(fromRevision, null);
  const shiftedEvent = (event: WatchEvent): WatchEvent => ({
    ...(event.type === "put"
      ? { ...event, entry: shifted(event.entry, shift) }
      : { ...event, modRevision: event.modRevision + shift }),
    previous: shifted(event.previous, shift),
  });
  try {
    const own = fromRevision === undefined ? options : { ...options, fromRevision: fromRevision - shift };
    for await (const { revision, events } of store.watch(own)) {
      yield { revision: revision + shift, events: events.map(shiftedEvent) };
    }
  } catch (error) {
    if (!(error instanceof RevisionCompactedError)) throw error;
    throw new RevisionCompactedError(error.revision + shift, error.compactRevision && error.compactRevision + shift);
  }
}
