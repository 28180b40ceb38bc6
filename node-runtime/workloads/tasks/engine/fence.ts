/**
 * Commits the owner's changes. Each transaction compares and rewrites one key, so it applies only if nothing else has been
 * committed since the owner loaded its state. That needs no lease and no clock.
 */
import type { Compare, Entry, Operation, Store } from "../../../store/store.ts";
import { bulkLimits } from "../../../store/validate.ts";
import { formatVersion, ledgerKey, ownerKey, parseOwnerFormat } from "../layout.ts";
import {
  chunkKey,
  emptyLedger,
  encodeRecords,
  type Ledger,
  type Ledgers,
  type LogRecord,
  readLedgers,
  withRecords,
} from "../ledger.ts";
import { type KeyChange, unchanged } from "../task-codec.ts";

/** A set of writes that must be applied atomically. */
export interface Change {
  readonly operations: readonly (KeyChange | Extract<Operation, { operation: "deleteRange" }>)[];
  readonly record?: LogRecord;
  readonly guards?: readonly Compare[] | undefined;
  /** In addition to the effect of the record. */
  readonly ledgerUpdate?: { readonly nodeId: string; readonly apply: (ledger: Ledger) => Ledger };
  readonly onCommit?: () => void;
}

/** Another writer has changed the tasks, so the owner's state is outdated. Nothing was applied. */
export class FencedError extends Error {
  override readonly name = "FencedError";
}

/** For the owner's key, its ledger and its log, and for the conditions that the layers of the store add. */
const reservedItems = 8;
const recordBytes = 512;

export class Fence {
  readonly #store: Store;
  readonly #nodeId: string;
  readonly #ledgers: Ledgers["byNode"];
  /** Of the owner's key. 0 if there is none. */
  #ownerRevision: number;
  /** Of the latest commit. */
  format: number;
  /** The latest revision of the store that this node has seen. */
  revision: number;
  /** As of the load. */
  readonly counts: Ledger["counts"];

  private constructor(store: Store, nodeId: string, owner: Entry | null, { byNode, sum, revision }: Ledgers) {
    this.#store = store;
    this.#nodeId = nodeId;
    this.#ownerRevision = owner?.modRevision ?? 0;
    this.format = parseOwnerFormat(owner);
    this.#ledgers = byNode;
    this.revision = revision;
    this.counts = sum.counts;
  }

  /** The fence covers what is read after this call. */
  static async load(store: Store, nodeId: string): Promise<Fence> {
    const owner = await store.get(ownerKey);
    return new Fence(store, nodeId, owner, await readLedgers(store));
  }

  /**
   * A node with format 2 does not write the owner's key, so this also checks the ledgers.
   * @throws FencedError, and the store's errors
   */
  async verify(): Promise<void> {
    const [owner, { byNode }] = await Promise.all([this.#store.get(ownerKey), readLedgers(this.#store)]);
    const isCurrent = [...byNode].every(([nodeId, { revision }]) => this.#ledgers.get(nodeId)?.revision === revision);
    if (!isCurrent || (owner?.modRevision ?? 0) !== this.#ownerRevision) throw new FencedError();
  }

  /** Returns the end of the changes from `start` on that fit in one transaction. The store reports a single one that does not. */
  findTransactionEnd(changes: readonly Change[], start: number): number {
    const maxBytes = this.#store.limits.maximumTransactionBytes / 2;
    let operations = reservedItems;
    let conditions = reservedItems;
    let bytes = 0;
    for (const [index, change] of changes.slice(start).entries()) {
      const ledgers = change.ledgerUpdate === undefined ? 0 : 1;
      operations += change.operations.length + ledgers;
      conditions += (change.guards?.length ?? 0) + ledgers;
      bytes += estimateBytes(change);
      const fits = operations <= bulkLimits.operations && conditions <= bulkLimits.conditions && bytes <= maxBytes;
      if (index > 0 && !fits) return start + index;
    }
    return changes.length;
  }

  /** @throws FencedError, and the store's errors. The fence must not be used afterwards. */
  async commit(changes: readonly Change[]): Promise<void> {
    const nodeId = this.#nodeId;
    const compare = [unchanged(ownerKey, this.#ownerRevision)];
    const records: LogRecord[] = [];
    const ledgers = new Map<string, Ledger>();
    const getLedger = (id: string): Ledger => ledgers.get(id) ?? this.#ledgers.get(id)?.ledger ?? emptyLedger;
    // A transaction may write a key only once, so the last write wins.
    const writes = new Map<string, Operation>();
    const put = (key: string, value: string): void => void writes.set(key, { operation: "put", key, value });
    for (const { operations, record, guards, ledgerUpdate } of changes) {
      for (const operation of operations)
        writes.set("key" in operation ? operation.key : JSON.stringify(operation), operation);
      if (record !== undefined) records.push(record);
      if (guards !== undefined) compare.push(...guards);
      if (ledgerUpdate !== undefined)
        ledgers.set(ledgerUpdate.nodeId, ledgerUpdate.apply(getLedger(ledgerUpdate.nodeId)));
    }
    if (records.length > 0) {
      const ledger = getLedger(nodeId);
      put(chunkKey(nodeId, this.#ledgers.get(nodeId)?.revision ?? 0, ledger.log.written), encodeRecords(records));
      ledgers.set(nodeId, withRecords(ledger, records));
    }
    for (const [id, ledger] of ledgers) {
      compare.push(unchanged(ledgerKey(id), this.#ledgers.get(id)?.revision));
      put(ledgerKey(id), JSON.stringify(ledger));
    }
    put(ownerKey, `${formatVersion} ${nodeId}`);
    const { succeeded, revision } = await this.#store.txn({ compare, then: [...writes.values()], isBulk: true });
    if (!succeeded) throw new FencedError();
    this.#ownerRevision = this.revision = revision;
    this.format = formatVersion;
    for (const [id, ledger] of ledgers) this.#ledgers.set(id, { ledger, revision });
  }
}

/** Returns an upper bound. A UTF-16 unit is at most three bytes of UTF-8. */
function estimateBytes({ operations }: Change): number {
  return operations.reduce(
    (bytes, operation) => bytes + 128 + (operation.operation === "put" ? 3 * operation.value.length : 0),
    recordBytes,
  );
}
