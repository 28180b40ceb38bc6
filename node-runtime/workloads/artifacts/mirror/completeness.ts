/** Compares how much of two images a cache has. Clients pull single platforms, so a cache rarely has a whole index. */
import { buffer } from "node:stream/consumers";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { ArtifactContext } from "../context.ts";
import { parseManifest, type Reference } from "../input/manifest.ts";
import { keys, read, type Reader } from "../layout.ts";

type Deps = Pick<ArtifactContext, "content"> & { readonly store: Reader };

export type Missing = Pick<Reference, "digest" | "kind">;

interface Platform {
  /** Empty if no index names it. */
  readonly name: string;
  /** The first manifest or blob that a pull of this platform would have to fetch. */
  readonly missing: Missing | undefined;
}

const platform = z.object({ os: z.string(), architecture: z.string(), variant: z.string().default("") });
const index = z.object({
  manifests: z.array(z.object({ digest: z.string(), platform: platform.optional().catch(undefined) })),
});

/** A chain of nested indexes must not make a pull read without limit. */
const maxDepth = 4;

async function listPlatforms(deps: Deps, name: string, digest: string, own = "", depth = 0): Promise<Platform[]> {
  const { store, content } = deps;
  const record = (await read(store, keys.manifest(name, digest)))?.value;
  if (record === undefined) return [{ name: own, missing: { digest, kind: "manifest" } }];
  const bytes = await buffer(content.read(store, { ...record, digest }, { start: 0, end: record.size }));
  const children = index.safeParse(parseJson(bytes.toString())).data?.manifests ?? [];
  const platforms: Platform[] = [];
  for (const child of depth < maxDepth ? children : []) {
    const childName = child.platform === undefined ? own : Object.values(child.platform).join("/");
    platforms.push(...(await listPlatforms(deps, name, child.digest, childName, depth + 1)));
  }
  if (children.length > 0) return platforms;
  for (const reference of parseManifest(bytes, record.mediaType).references) {
    const isMissing = reference.kind === "blob" && (await store.get(keys.link(name, reference.digest))) === null;
    if (isMissing) return [{ name: own, missing: reference }];
  }
  return [{ name: own, missing: undefined }];
}

/**
 * Returns something that the cache lacks before `current` can replace `previous`, for the platforms that could be pulled.
 * @throws ApiProblem, StoreError
 */
export async function findMissing(
  deps: Deps,
  name: string,
  current: string,
  previous: string,
): Promise<Missing | undefined> {
  const pullable = (await listPlatforms(deps, name, previous)).filter(({ missing }) => missing === undefined);
  if (pullable.length === 0) return undefined;
  const platforms = await listPlatforms(deps, name, current);
  const names = new Set(pullable.map((each) => each.name));
  const wanted = platforms.filter((each) => names.has(each.name));
  if (wanted.length > 0) return wanted.find(({ missing }) => missing !== undefined)?.missing;
  // If the platforms cannot be compared, any complete one will do.
  return platforms.some(({ missing }) => missing === undefined) ? undefined : platforms[0]?.missing;
}
