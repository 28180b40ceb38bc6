/** Makes a version of an uploaded file. A request that is repeated gets the version of its first attempt. */
import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { ApiProblem } from "../../http/problem.ts";
import { type Catalog, type Condition, findNewestVersion, isConditional, type Pushed } from "./catalog.ts";
import type { BlobRef } from "./content.ts";
import type { ArtifactContext } from "./context.ts";
import { createFileManifest } from "./file-manifest.ts";
import { type FileDescriptor, imageManifestType, parseManifest } from "./input/manifest.ts";
import { decode, keys, read, type VersionRecord } from "./layout.ts";
import type { Uploads } from "./uploads.ts";

type Deps = ArtifactContext & { readonly uploads: Uploads; readonly catalog: Catalog };

export interface FileRequest {
  readonly name: string;
  readonly tag: string;
  readonly condition: Condition;
  readonly author: string | null;
  /** An idempotency key, or the ID of a resumable upload. */
  readonly key: string | undefined;
}

/** A key is recognized until the repository has this many newer versions. */
const searchedVersions = 100;

/** Without a key, the same upload counts as a retry for this long. */
const retryMilliseconds = 3_600_000;

function identify({ author, tag, key }: FileRequest): string | undefined {
  return key === undefined ? undefined : hash("sha256", JSON.stringify([author, tag, key]), "base64url").slice(0, 22);
}

/** Returns the version that an earlier request with this key has created. */
export async function findByKey({ store }: Deps, request: FileRequest): Promise<VersionRecord | undefined> {
  const id = identify(request);
  if (id === undefined) return undefined;
  const prefix = keys.version(request.name);
  const { entries } = await store.range({ prefix, order: "descending", limit: searchedVersions });
  return entries.map((entry) => decode<VersionRecord>(entry).value).find((version) => version.request === id);
}

/** Returns the version that an upload of the same file would only duplicate. */
async function findByTag({ store, catalog, now }: Deps, request: FileRequest): Promise<VersionRecord | undefined> {
  const { name, tag, condition, author, key } = request;
  // Two clients that race with the same content must not both win.
  if (isConditional(condition)) return undefined;
  const number = (await read(store, keys.tag(name, tag)))?.value.version;
  if (number === undefined) return undefined;
  if (await catalog.isImmutable(name, tag)) return (await read(store, keys.version(name, number)))?.value;
  // A new key must be recorded, which needs a new version.
  if (key !== undefined) return undefined;
  const newest = await findNewestVersion(store, name);
  const isRetry =
    newest?.version === number && newest.createdBy === author && now() - newest.createdAt < retryMilliseconds;
  return isRetry ? newest : undefined;
}

async function findEarlier(
  deps: Deps,
  request: FileRequest,
  file: FileDescriptor | undefined,
): Promise<Pushed | undefined> {
  const keyed = await findByKey(deps, request);
  const version = keyed ?? (await findByTag(deps, request));
  const record = version && (await read(deps.store, keys.manifest(request.name, version.digest)))?.value;
  if (version === undefined || record === undefined) return undefined;
  if (isDeepStrictEqual(record.file, file)) return { digest: version.digest, record, version };
  if (keyed === undefined) return undefined;
  throw reusedKey(keyed);
}

export function reusedKey({ version }: VersionRecord): ApiProblem {
  return new ApiProblem(
    "conflict",
    `this Idempotency-Key or upload has created version ${version}, from a different file`,
  );
}

/** @throws ApiProblem, StoreError */
export async function createFileVersion(
  deps: Deps,
  request: FileRequest,
  blob: BlobRef,
  file: { mediaType: string; title: string },
): Promise<Pushed> {
  const { name, tag, condition, author } = request;
  const bytes = await createFileManifest(deps, name, blob, file);
  const manifest = parseManifest(bytes, imageManifestType);
  return deps.catalog.push(name, {
    bytes,
    manifest,
    digest: undefined,
    tags: [tag],
    condition,
    author,
    request: identify(request),
    findEarlier: () => findEarlier(deps, request, manifest.file),
  });
}
