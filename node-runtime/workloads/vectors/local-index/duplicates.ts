/**
 * The vectors that share an entry of a graph. HNSW links a vector to its nearest neighbors, so many equal or nearly equal
 * ones link only to each other, and a search that enters them cannot leave.
 */

/** The duplicates of one entry, by their keys. */
export interface DuplicateGroup {
  readonly entry: number;
  readonly equal: Set<number>;
  readonly near: Set<number>;
  /** No member is further from the entry's vector, by Euclidean distance. */
  radius: number;
}

export interface SavedDuplicates {
  readonly groups: readonly (readonly [entry: number, radius: number, equal: number[], near: number[]])[];
  readonly unplaced: readonly number[];
}

export class Duplicates {
  /** By entry. */
  readonly groups = new Map<number, DuplicateGroup>();
  /** The members of dissolved groups. Searches scan them until they have been added again. */
  readonly unplaced = new Set<number>();
  /** Counts dissolved groups, so that a search can tell whether members have moved while it paused. */
  dissolved = 0;
  readonly #groupOf = new Map<number, DuplicateGroup>();

  /** The number of members. */
  get size(): number {
    return this.#groupOf.size;
  }

  /** @param offset the Euclidean distance from the entry's vector */
  add(key: number, entry: number, offset: number): DuplicateGroup {
    const group = this.groups.get(entry) ?? { entry, equal: new Set(), near: new Set(), radius: 0 };
    (offset === 0 ? group.equal : group.near).add(key);
    group.radius = Math.max(group.radius, offset);
    this.groups.set(entry, group);
    this.#groupOf.set(key, group);
    return group;
  }

  /** @returns false if the key is an entry of the graph, whose group is then dissolved */
  remove(key: number): boolean {
    const group = this.#groupOf.get(key);
    if (group === undefined) {
      this.dissolve(key);
      return this.unplaced.delete(key);
    }
    this.#groupOf.delete(key);
    group.equal.delete(key);
    group.near.delete(key);
    if (group.equal.size + group.near.size === 0) this.groups.delete(group.entry);
    return true;
  }

  dissolve(entry: number): void {
    const group = this.groups.get(entry);
    if (group === undefined) return;
    this.groups.delete(entry);
    this.dissolved += 1;
    // The newest member becomes the next entry, because old documents tend to be deleted first.
    for (const key of [...group.equal, ...group.near].sort((left, right) => right - left)) {
      this.#groupOf.delete(key);
      this.unplaced.add(key);
    }
  }

  save(): SavedDuplicates {
    return {
      groups: Array.from(this.groups.values(), ({ entry, radius, equal, near }) => [
        entry,
        radius,
        [...equal],
        [...near],
      ]),
      unplaced: [...this.unplaced],
    };
  }

  load({ groups, unplaced }: SavedDuplicates): void {
    for (const [entry, radius, equal, near] of groups) {
      for (const key of equal) this.add(key, entry, 0);
      for (const key of near) this.add(key, entry, radius);
    }
    for (const key of unplaced) this.unplaced.add(key);
  }
}
