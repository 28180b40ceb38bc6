/**
 * The recent changes of documents. Weaviate selects objects first and loads them later, and silently omits
 * one that was deleted in between. So a read needs to know which objects the leader may have deleted while it ran.
 */

interface Change {
  readonly revision: number;
  readonly uid: string;
  readonly id: string;
  readonly type: "create" | "replace" | "delete";
}

export interface TrackedChanges extends Disposable {
  /** @throws if changes have been missed */
  list(): readonly Change[];
}

export class ChangeLog {
  /** Oldest first. */
  #changes: Change[] = [];
  #applied = 0;
  readonly #readers = new Set<{ readonly since: number; hasGap: boolean }>();

  add(change: Change): void {
    this.#changes.push(change);
  }

  /** Forgets the changes that Weaviate had before the oldest running read began. */
  markApplied(revision: number): void {
    this.#applied = revision;
    let oldest = revision;
    for (const { since } of this.#readers) oldest = Math.min(oldest, since);
    this.#changes = this.#changes.filter((change) => change.revision > oldest);
  }

  markGap(): void {
    for (const reader of this.#readers) reader.hasGap = true;
  }

  /** Follows the changes of a collection that Weaviate does not have yet, and all later ones. */
  track(uid: string): TrackedChanges {
    const reader = { since: this.#applied, hasGap: false };
    this.#readers.add(reader);
    return {
      list: () => {
        if (reader.hasGap) throw new Error("the connection to etcd was interrupted during the request");
        return this.#changes.filter((change) => change.uid === uid && change.revision > reader.since);
      },
      [Symbol.dispose]: () => this.#readers.delete(reader),
    };
  }
}

export function listReplaced(changes: TrackedChanges): string[] {
  return [...new Set(changes.list().flatMap(({ id, type }) => (type === "replace" ? id : [])))];
}
