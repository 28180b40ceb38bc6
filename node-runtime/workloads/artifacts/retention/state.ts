/** The inputs of retention: a repository as it is stored, and the options that apply to it. */
import type { UpstreamOptions } from "@quorumkit/schema/internal/workloads/artifacts/upstreams.ts";
import type { ArtifactContext } from "../context.ts";
import { type Key, keys, type LinkRecord, type ManifestRecord, read, readAll, type Reader, scan } from "../layout.ts";
import type { RepositoryRecord, Stored, TagRecord, TombstoneRecord, VersionRecord } from "../layout.ts";
import type { PushLeases } from "../maintenance/push-leases.ts";
import type { ArtifactSettings } from "../settings.ts";

/** The maps are by digest, except for `tags`. */
export interface RepositoryState {
  readonly name: string;
  readonly record: RepositoryRecord | undefined;
  readonly links: ReadonlyMap<string, Stored<LinkRecord>>;
  readonly manifests: ReadonlyMap<string, ManifestRecord>;
  /** Oldest first. */
  readonly versions: ReadonlyMap<string, VersionRecord>;
  readonly tags: ReadonlyMap<string, TagRecord>;
  readonly untaggedAt: ReadonlyMap<string, number>;
  readonly tombstones: ReadonlyMap<string, Stored<TombstoneRecord>>;
  /** Pulls before this time are unknown. */
  readonly pullsSince: number;
  /** No grace period ends after this time, because a push has been running since then. */
  readonly collectionTime: number;
  /** When the state was read. */
  readonly now: number;
}

export interface Policy extends Pick<ArtifactSettings, "retention" | "immutableTags"> {
  readonly upstreams?: readonly UpstreamOptions[] | undefined;
  readonly collection: Pick<ArtifactSettings["collection"], "gracePeriod" | "undeleteWindow">;
  /** The end of the deletion pause. Garbage collection omits it, because it either waits or was requested. */
  readonly pausedUntil?: number | undefined;
}

/**
 * Returns the policy as clients experience it.
 * @throws StoreError
 */
export async function readPolicy({ settings, deletionPause }: ArtifactContext): Promise<Policy> {
  return { ...settings(), pausedUntil: (await deletionPause.read())?.getTime() };
}

export type StateDeps = Pick<ArtifactContext, "store" | "now"> & { readonly pushes: PushLeases };

/** @throws StoreError */
export async function readRepository({ store, pushes, now }: StateDeps, name: string): Promise<RepositoryState> {
  const links = await readStored(store, keys.link(name));
  const [record, manifests, versions, tags, untaggedAt, tombstones, pullsSince, collectionTime] = await Promise.all([
    read(store, keys.repository(name)),
    readAll(store, keys.manifest(name)),
    readAll(store, keys.version(name)),
    readAll(store, keys.tag(name)),
    readAll(store, keys.untaggedAt(name)),
    readStored(store, keys.tombstone(name)),
    read(store, keys.pullsSince),
    pushes.getCollectionTime(name),
  ]);
  return {
    name,
    record: record?.value,
    links,
    manifests,
    versions: new Map([...versions.values()].map((version) => [version.digest, version])),
    tags,
    untaggedAt,
    tombstones,
    pullsSince: pullsSince?.value ?? now(),
    collectionTime,
    now: now(),
  };
}

async function readStored<Value>(store: Reader, prefix: Key<Value>): Promise<Map<string, Stored<Value>>> {
  const records = new Map<string, Stored<Value>>();
  for await (const record of scan(store, prefix)) records.set(record.suffix, record);
  return records;
}
