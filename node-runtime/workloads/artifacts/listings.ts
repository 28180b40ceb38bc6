/** Reads the names of repositories: lookups, and lists in pages. */
import { compareKeys, getPrefixEnd } from "../../store/keys.ts";
import { type Page, pagesBetween } from "../../store/pages.ts";
import { findNewestVersion } from "./catalog.ts";
import { decode, type Key, keys, type ManifestRecord, read, type Reader, type VersionRecord } from "./layout.ts";
import { artifactProblem, manifestNotFound, repositoryNotFound } from "./problems.ts";
import { isAttachment } from "./tags.ts";

export interface Listing<Value> {
  /** By the rest of their keys. */
  readonly items: ReadonlyMap<string, Value>;
  /** The `after` of the next page; null on the last one. */
  readonly next: string | null;
}

export interface ListOptions<Value> {
  readonly after?: string | undefined;
  readonly limit: number;
  /** Narrows the listing to the items that start with it. */
  readonly prefix?: string | undefined;
  /** Narrows it to the items that match one of these names, or prefixes that end with `*`. */
  readonly within?: readonly string[];
  readonly filter?: (suffix: string, value: Value) => boolean;
}

/** Clients accept 4 MiB for a page of referrers. */
const maxPageCharacters = 1024 * 1024;

/** Yields the pages of the items that the options select, in order. */
async function* readPages(
  store: Reader,
  base: string,
  options: Omit<ListOptions<never>, "filter">,
): AsyncGenerator<Page, void> {
  const { after = "", prefix = "", within = ["*"] } = options;
  const ranges = within.map((pattern) => {
    const start = base + pattern.replace(/\*$/, "");
    return { start, end: pattern.endsWith("*") ? (getPrefixEnd(start) ?? "") : `${start}\0` };
  });
  const last = getPrefixEnd(base + prefix) ?? "";
  let position = base + (after === "" || after < prefix ? prefix : `${after}\0`);
  for (const range of ranges.sort((left, right) => compareKeys(left.start, right.start))) {
    const start = range.start > position ? range.start : position;
    const end = range.end < last ? range.end : last;
    if (start >= end) continue;
    yield* pagesBetween(store, start, end);
    position = end;
  }
}

export async function list<Value>(
  store: Reader,
  base: Key<Value>,
  options: ListOptions<Value>,
): Promise<Listing<Value>> {
  const { after = "", limit, filter } = options;
  const items = new Map<string, Value>();
  let characters = 0;
  let last = after;
  for await (const { entries } of readPages(store, base, options)) {
    for (const entry of entries) {
      const suffix = entry.key.slice(base.length);
      const { value } = decode<Value>(entry);
      if (filter?.(suffix, value) === false) continue;
      if (items.size === limit || characters > maxPageCharacters) return { items, next: limit === 0 ? null : last };
      items.set((last = suffix), value);
      characters += entry.value.length;
    }
  }
  return { items, next: null };
}

/** @throws ApiProblem */
export async function requireRepository(store: Reader, name: string): Promise<void> {
  if ((await store.get(keys.repository(name))) === null) throw repositoryNotFound(name);
}

/** Without a tag or a version, selects the newest version. */
export interface Selector {
  readonly tag?: string | undefined;
  readonly version?: number | undefined;
}

/** @throws ApiProblem */
export async function findVersion(
  store: Reader,
  name: string,
  { tag, version }: Selector,
): Promise<{ version: VersionRecord; manifest: ManifestRecord }> {
  const target = tag === undefined ? undefined : (await read(store, keys.tag(name, tag)))?.value;
  if (target !== undefined && isAttachment(target)) {
    throw artifactProblem("not-a-file", `${tag} is a signature or attestation; pull it with a registry client`);
  }
  const number = tag === undefined ? version : (target?.version ?? 0);
  const found =
    number === undefined
      ? await findNewestVersion(store, name)
      : (await read(store, keys.version(name, number)))?.value;
  const manifest = found && (await read(store, keys.manifest(name, found.digest)))?.value;
  if (found !== undefined && manifest !== undefined) return { version: found, manifest };
  await requireRepository(store, name);
  throw manifestNotFound(name, tag === undefined ? `version ${version ?? ""}`.trim() : `tag ${tag}`);
}
