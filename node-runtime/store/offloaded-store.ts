/**
 * Keeps bulk data out of etcd. A value is first committed like any other. Later the workload copies it to its engine, and
 * replaces it with a short reference. This view hides that step, so that backups and standby regions see only values.
 */
import { hash } from "node:crypto";
import { StoreUnavailableError } from "./errors.ts";
import { forwardingStore } from "./forwarding-store.ts";
import type { Compare, Entry, Store, TxnRequest, TxnResult, WatchBatch } from "./store.ts";

/** Stands for the value that was put at `revision`. */
export interface Reference {
  readonly revision: number;
  readonly digest: string;
}

export interface ReferencedValue extends Reference {
  readonly key: string;
}

/** The engine that holds offloaded values. */
export interface Offload {
  /**
   * Returns undefined for a value that the engine does not have.
   * @throws StoreUnavailableError
   */
  read(values: readonly ReferencedValue[]): Promise<(string | undefined)[]>;
  /**
   * Resolves when etcd has space for values that are not offloaded yet.
   * @throws StoreUnavailableError
   */
  admit(): Promise<void>;
}

/** The key whose value is the ID of the node that has restored values which are not in the engine yet. */
export const importKey = "node/import";

/** The directory, below the data directory, of the embedded store that has those values. */
export const importDirectory = "import";

export function digestValue(value: string): string {
  return hash("sha256", value, "base64").slice(0, 16);
}

/** Values that can be offloaded must not start with `@`. */
export function formatReference(revision: number, value: string): string {
  return `@${revision}:${digestValue(value)}`;
}

export function parseReference(value: string): Reference | undefined {
  if (!value.startsWith("@")) return undefined;
  const colon = value.indexOf(":");
  return { revision: Number(value.slice(1, colon)), digest: value.slice(colon + 1) };
}

/** Returns the revision at which the entry's value was put, whether or not it has been offloaded since. */
export function getValueRevision({ value, modRevision }: Entry): number {
  return parseReference(value)?.revision ?? modRevision;
}

/** A replaced value disappears from the engine, so a read that overlaps a write is repeated. */
const maxReads = 10;

/** Reads inside transactions, and the `previous` values of events, are not resolved. */
export function offloadedStore(store: Store, prefix: string, offload: Offload): Store {
  const referenceOf = ({ key, value }: Entry): Reference | undefined =>
    key.startsWith(prefix) ? parseReference(value) : undefined;

  async function read<Result extends { readonly entries: readonly Entry[] }>(
    attempt: () => Promise<Result>,
  ): Promise<Result> {
    const values = new Map<string, string | undefined>();
    const identify = ({ key, value }: Entry): string => `${value} ${key}`;
    for (let reads = 0; reads < maxReads; reads += 1) {
      const result = await attempt();
      const referenced = result.entries.flatMap((entry) => {
        const reference = referenceOf(entry);
        return reference === undefined ? [] : [{ ...reference, key: entry.key, id: identify(entry) }];
      });
      if (referenced.length === 0) return result;
      const lost = referenced.find(({ id }) => values.has(id) && values.get(id) === undefined);
      if (lost !== undefined) {
        throw new StoreUnavailableError(`no reachable replica has the value of ${lost.key}`, "not-applied");
      }
      const wanted = referenced.filter(({ id }) => !values.has(id));
      const found = await offload.read(wanted);
      for (const [at, { id }] of wanted.entries()) values.set(id, found[at]);
      if (found.includes(undefined)) continue;
      const entries = result.entries.map((entry) =>
        referenceOf(entry) === undefined
          ? entry
          : { ...entry, value: values.get(identify(entry)) ?? "", modRevision: getValueRevision(entry) },
      );
      return { ...result, entries };
    }
    throw new StoreUnavailableError("the values kept changing while they were read", "not-applied");
  }

  /** Offloading changes a key's revision, so a comparison with the value's revision must match its reference too. */
  async function txn(request: TxnRequest): Promise<TxnResult> {
    const { compare = [], then = [] } = request;
    if (then.some((each) => each.operation === "put" && each.key.startsWith(prefix))) await offload.admit();
    const isAffected = ({ key, target, operator }: Compare): boolean =>
      target === "modRevision" && operator === "=" && key.startsWith(prefix);
    if (!compare.some(isAffected)) return store.txn(request);
    for (let current = compare; ;) {
      const result = await store.txn({ ...request, compare: current });
      if (result.succeeded) return result;
      const { results } = await store.txn({ then: current.map(({ key }) => ({ operation: "get", key })) });
      const translated = current.map((each, at): Compare => {
        const entry = results[at]?.operation === "get" ? results[at].entry : null;
        const isOffloaded = isAffected(each) && entry !== null && referenceOf(entry)?.revision === each.value;
        return isOffloaded ? { key: each.key, target: "value", operator: "=", value: entry.value } : each;
      });
      if (translated.every((each, at) => each === current[at])) return result;
      current = translated;
    }
  }

  async function* withoutOffloading(batches: AsyncIterable<WatchBatch>): AsyncGenerator<WatchBatch, void> {
    for await (const { revision, events } of batches) {
      yield { revision, events: events.filter((event) => event.type !== "put" || !referenceOf(event.entry)) };
    }
  }

  return forwardingStore(store, {
    get: async (key, options) => {
      if (!key.startsWith(prefix)) return store.get(key, options);
      const { entries } = await read(async () => ({ entries: [(await store.get(key, options)) ?? []].flat() }));
      return entries[0] ?? null;
    },
    range: (options) => read(() => store.range(options)),
    txn,
    watch: (options) => withoutOffloading(store.watch(options)),
  });
}
