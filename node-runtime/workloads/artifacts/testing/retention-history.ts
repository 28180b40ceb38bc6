/** A repository that goes through a random history. It keeps the stored records, and beside them what really happened. */
import type { Random } from "../../../../test/support/random.ts";
import type { LinkRecord, ManifestRecord, Stored, TagRecord, TombstoneRecord, VersionRecord } from "../layout.ts";
import type { Plan } from "../retention/plan.ts";
import type { RepositoryState } from "../retention/state.ts";
import { subjectOfTag } from "../tags.ts";

export const hour = 3_600_000;
export const gracePeriod = 12 * hour;

export class History {
  now = 1_000 * hour;
  pullsSince = this.now;
  readonly manifests = new Map<string, ManifestRecord>();
  readonly versions = new Map<string, VersionRecord>();
  readonly tags = new Map<string, TagRecord>();
  readonly links = new Map<string, Stored<LinkRecord>>();
  readonly untaggedAt = new Map<string, number>();
  readonly tombstones = new Map<string, Stored<TombstoneRecord>>();
  /** The true times, by digest. The records are coarser, and an earlier release omits some. */
  readonly real = {
    pushedAt: new Map<string, number>(),
    pulledAt: new Map<string, number>(),
    untaggedAt: new Map<string, number>(),
    deletedAt: new Map<string, number>(),
  };
  readonly #random: Random;
  readonly #hasEarlierRelease: boolean;
  #isEarlierRelease = false;
  #count = 0;

  /** @param hasEarlierRelease whether some requests go to a node of an earlier release, and the data is restored at times */
  constructor(random: Random, hasEarlierRelease: boolean) {
    this.#random = random;
    this.#hasEarlierRelease = hasEarlierRelease;
  }

  getState(now = this.now): RepositoryState {
    const { manifests, versions, tags, links, untaggedAt, tombstones, pullsSince } = this;
    const records = { manifests, versions, tags, links, untaggedAt, tombstones };
    return { ...records, name: "app", record: undefined, pullsSince, collectionTime: now, now };
  }

  listDependents(digest: string): string[] {
    const { manifests, tags } = this;
    if (!manifests.has(digest)) return [];
    return [
      ...(manifests.get(digest)?.references ?? []),
      ...[...manifests].flatMap(([each, { subject }]) => (subject === digest ? [each] : [])),
      ...[...tags].flatMap(([tag, target]) => (subjectOfTag(tag) === digest ? [target.digest] : [])),
    ];
  }

  step(): void {
    const random = this.#random;
    this.now += 1 + (random.below(3) === 0 ? random.below(40 * hour) : 0);
    this.#isEarlierRelease = this.#hasEarlierRelease && random.below(2) === 0;
    const tag = `${random.below(2) === 0 ? "pr" : "v"}-${random.below(4)}`;
    const existing = this.#pick([...this.manifests.keys()]);
    const version = this.#pick([...this.versions.keys()]);
    const action = random.below(11);
    if (action === 0) this.#setTag(tag, this.#push([]));
    if (action === 1) this.#setTag(tag, this.#push([this.#push([]), ...existing]));
    if (action === 2) this.#setTag(tag, this.#push([this.#push([this.#push([])])]));
    if (action === 3) this.#push(random.below(2) === 0 ? [] : [this.#push([])]);
    if (action === 4) for (const subject of existing) this.#push(random.below(4) === 0 ? [subject] : [], subject);
    if (action === 5) for (const subject of existing) this.#sign(subject);
    if (action === 6) for (const digest of existing) this.#pull(digest);
    if (action === 7) for (const digest of version) this.#pull(digest);
    if (action === 8) for (const digest of version) this.#setTag(tag, digest);
    if (action === 9) this.#removeTag(tag);
    // A restore loses the latest pulls.
    if (action === 10 && this.#hasEarlierRelease && random.below(5) === 0) this.pullsSince = this.now;
  }

  apply(plan: Plan): void {
    this.#isEarlierRelease = false;
    for (const digest of plan.missingTagLosses) this.untaggedAt.set(digest, this.now);
    for (const digest of plan.obsoleteTagLosses) this.untaggedAt.delete(digest);
    for (const { tag, target, isLast } of plan.tags) {
      this.#removeTag(tag);
      if (isLast) this.#change(target.digest, { orphaned: true });
    }
    for (const { digest, record, reason, tags } of plan.manifests) {
      for (const each of this.listDependents(digest))
        if (!this.versions.has(each)) this.#change(each, { orphaned: true });
      for (const { tag } of tags) this.tags.delete(tag);
      for (const records of [this.manifests, this.versions, this.untaggedAt]) records.delete(digest);
      const value = { references: record.references, deletion: { ...reason, deletedAt: this.now } };
      this.tombstones.set(digest, { key: digest, revision: 0, value });
      for (const each of [digest, ...record.references]) this.real.deletedAt.set(each, this.now);
    }
    for (const digest of plan.tombstones) this.tombstones.delete(digest);
    for (const { digest } of plan.links) this.links.delete(digest);
  }

  /** Returns at most one of the digests. */
  #pick(digests: readonly string[]): string[] {
    const index = this.#random.below(Math.max(1, digests.length));
    return digests.slice(index, index + 1);
  }

  #change(digest: string, change: Partial<ManifestRecord>): void {
    const record = this.manifests.get(digest);
    if (record !== undefined) this.manifests.set(digest, { ...record, ...change });
  }

  #touch(digest: string, isPull = false): void {
    const link = this.links.get(digest)?.value ?? { size: 1, class: "public", touchedAt: -Infinity };
    const isStale = (time = -Infinity): boolean => this.now >= time + gracePeriod / 4;
    const recordsPull = isPull && !this.#isEarlierRelease && (isStale(link.touchedAt) || isStale(link.pulledAt));
    const touchedAt = isStale(link.touchedAt) ? this.now : link.touchedAt;
    const value = { ...link, touchedAt, ...(recordsPull && { pulledAt: this.now }) };
    this.links.set(digest, { key: digest, revision: 0, value });
  }

  #push(children: readonly string[], subject?: string): string {
    this.#count += 1;
    const digest = `sha256:${String(this.#count).padStart(64, "0")}`;
    const blobs = [`layer-${this.#count}`, `base-${this.#random.below(8)}`];
    for (const each of [digest, ...blobs]) this.#touch(each);
    const record = { mediaType: "", size: 1, class: "public", contentSize: 1, subject } as const;
    const pushedAt = this.#isEarlierRelease ? {} : { pushedAt: this.now };
    this.manifests.set(digest, { ...record, ...pushedAt, references: [...children, ...blobs] });
    this.real.pushedAt.set(digest, this.now);
    return digest;
  }

  #sign(subject: string): void {
    const tag = `${subject.replace(":", "-")}.sig`;
    const replaced = this.tags.get(tag)?.digest ?? "";
    if (!this.versions.has(replaced)) this.#change(replaced, { orphaned: true });
    this.tags.set(tag, { digest: this.#push([]), version: 0, taggedAt: this.now });
  }

  #pull(digest: string): void {
    this.#touch(digest, true);
    this.real.pulledAt.set(digest, this.now);
  }

  #setTag(tag: string, digest: string): void {
    this.#removeTag(tag);
    const created = { digest, version: this.#count, createdAt: this.now, createdBy: null };
    const { version } = this.versions.get(digest) ?? created;
    if (!this.versions.has(digest)) this.versions.set(digest, created);
    this.#change(digest, { version, orphaned: undefined });
    this.tags.set(tag, { digest, version, taggedAt: this.now });
  }

  #removeTag(tag: string): void {
    const digest = this.tags.get(tag)?.digest;
    if (digest === undefined) return;
    this.tags.delete(tag);
    this.real.untaggedAt.set(digest, this.now);
    // An earlier release leaves no record. This one's collector has removed an older record while the tag existed.
    if (this.#isEarlierRelease) this.untaggedAt.delete(digest);
    else this.untaggedAt.set(digest, this.now);
  }
}
