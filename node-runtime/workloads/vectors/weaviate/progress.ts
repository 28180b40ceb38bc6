/** Writes the leader's progress record. Its revision fences an earlier leader, and its `applied` acknowledges writes. */
import { Mutex } from "../../../common/mutex.ts";
import type { Entry, Operation, Store } from "../../../store/store.ts";
import type { Offloader } from "./offloader.ts";
import { type Progress, progressKey } from "./records.ts";

/** Progress is also recorded after this many revisions of other keys, so that compaction does not pass it. */
const maxIdleRevisions = 500;
const noProgress: Progress = { applied: 0, settled: 0, backlogBytes: 0 };

export class ProgressRecorder {
  /** What the previous leader has recorded. */
  readonly inherited: Progress;
  applied: Progress["applied"];
  failure: Progress["failure"];
  skipped: Progress["skipped"];
  /** Until the offloader has the previous leader's changes, its queue does not show what is settled. */
  inheritedBacklog: "unqueued" | "queued" = "unqueued";
  readonly #store: Store;
  readonly #offloader: Offloader;
  readonly #mutex = new Mutex();
  #saved: { progress: Progress; modRevision: number };

  constructor(store: Store, offloader: Offloader, entry: Entry | undefined) {
    this.#store = store;
    this.#offloader = offloader;
    this.inherited = entry === undefined ? noProgress : (JSON.parse(entry.value) as Progress);
    this.applied = this.inherited.applied;
    this.skipped = this.inherited.skipped;
    this.#saved = { progress: this.inherited, modRevision: entry?.modRevision ?? 0 };
  }

  /**
   * @returns the revision of the record
   * @throws if another node has recorded progress
   */
  save(alongside: readonly Operation[] = []): Promise<number> {
    return this.#mutex.runExclusive(() => this.#write(alongside));
  }

  /** Like {@link save}, for progress that no writer waits for. */
  saveIfDue(): Promise<void> {
    return this.#mutex.runExclusive(async () => {
      const { applied, backlogBytes } = this.#saved.progress;
      if (this.#offloader.bytes !== backlogBytes || this.applied - applied >= maxIdleRevisions) await this.#write([]);
    });
  }

  async #write(alongside: readonly Operation[]): Promise<number> {
    const { applied, skipped, failure } = this;
    const { oldest, bytes: backlogBytes } = this.#offloader;
    let settled = Math.max(0, Math.min(applied, oldest - 1));
    if (this.inheritedBacklog === "unqueued") settled = Math.min(settled, this.inherited.settled);
    const progress: Progress = { applied, settled, backlogBytes, skipped, failure };
    const { succeeded, revision } = await this.#store.txn({
      compare: [{ key: progressKey, target: "modRevision", operator: "=", value: this.#saved.modRevision }],
      then: [{ operation: "put", key: progressKey, value: JSON.stringify(progress) }, ...alongside],
    });
    if (!succeeded) throw new Error("another node has applied changes to Weaviate");
    this.#saved = { progress, modRevision: revision };
    return revision;
  }
}
