/** Exchanges models with other nodes: manifests over an HTTP route, and blobs as p2p blocks. */
import { lstat, mkdir, readdir, readFile, rename, rm, stat, symlink } from "node:fs/promises";
import { join } from "node:path";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { readLimited } from "../../../common/http-client-helpers.ts";
import { exists } from "../../../common/files.ts";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { withTag } from "../model-name.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { LocalBackend } from "./fleet-watch.ts";
import { blobFile, isLink, manifestDigest, ManifestError, manifestFile, parseLayers } from "./files.ts";

const manifestPath = "/api/v1/inference/models/manifest";

const query = z.strictObject({
  model: z.string().min(1).max(300).describe("Name of the model."),
  digest: z
    .string()
    .regex(/^[0-9a-f]{64}$/)
    .optional()
    .describe("The digest that the model must have. Default: any."),
});

const manifestResponse = z.object({
  model: z.string().describe("Name of the model, with its tag."),
  digest: z.string().describe("SHA-256 of the manifest."),
  modified_at: z.string().describe("When the model was created, in RFC 3339 format."),
  manifest: z.string().describe("The bytes of the manifest, as text."),
});

export class BlockOffers {
  readonly #localBackends: () => readonly LocalBackend[];
  readonly #blocksDirectory: string;

  /** @param options.blocksDirectory where p2p stores blocks: `<data_dir>/blocks` */
  constructor(options: { localBackends: () => readonly LocalBackend[]; blocksDirectory: string }) {
    this.#localBackends = options.localBackends;
    this.#blocksDirectory = options.blocksDirectory;
  }

  /** Returns the manifest of a model on a local backend, and exposes its blobs as blocks from then on. */
  async offer(model: string, digest?: string): Promise<z.output<typeof manifestResponse> | undefined> {
    for (const { modelsDirectory } of this.#localBackends()) {
      if (modelsDirectory === null) continue;
      const file = manifestFile(modelsDirectory, model);
      const bytes = await readFile(file).catch(() => undefined);
      if (bytes === undefined) continue;
      const found = manifestDigest(bytes);
      if (digest !== undefined && found !== digest) continue;
      const { mtimeMs } = await stat(file);
      // Round down, so that the copy is never newer than its source.
      const modifiedAt = new Date(Math.floor(mtimeMs)).toISOString();
      await mkdir(this.#blocksDirectory, { recursive: true, mode: 0o750 });
      for (const layer of parseLayers(bytes)) await this.#link(layer.digest, blobFile(modelsDirectory, layer.digest));
      const manifest = bytes.toString("utf8");
      return { model: withTag(model), digest: found, modified_at: modifiedAt, manifest };
    }
    return undefined;
  }

  /** Removes symlinks to blobs that no longer exist. */
  async prune(): Promise<void> {
    for (const name of await readdir(this.#blocksDirectory).catch(() => [])) {
      const path = join(this.#blocksDirectory, name);
      if ((await isLink(path)) && !(await exists(path))) await rm(path, { force: true });
    }
  }

  /** Adds the manifest route for other nodes. */
  routes(parent: FastifyInstance): void {
    const app = parent.withTypeProvider<ZodTypeProvider>();
    app.get(
      manifestPath,
      {
        config: { access: "admin", peers: true },
        schema: {
          tags: ["inference"],
          summary: "Get the manifest of a model on this node",
          description:
            "Other nodes call this, signed with the join token, to copy the model. The node then offers the model's blobs as peer-to-peer blocks.",
          querystring: query,
          response: { 200: manifestResponse, ...problemResponses(400, 401, 403, 404, 503) },
        },
      },
      async (request) => {
        const { model, digest } = request.query;
        const offered = await this.offer(model, digest).catch((error: unknown) => {
          if (error instanceof ManifestError) throw new ApiProblem("invalid-request", `model: ${error.message}`);
          throw error;
        });
        if (offered !== undefined) return offered;
        const wanted = digest === undefined ? "" : ` with digest ${digest}`;
        throw new ApiProblem(
          "not-found",
          `no model server of this node has ${model}${wanted} in a directory that the node can read`,
        );
      },
    );
  }

  /** Symlinks a blob as a block. An existing block that p2p fetched is kept. */
  async #link(digest: string, target: string): Promise<void> {
    const path = join(this.#blocksDirectory, digest);
    const present = await lstat(path).catch(() => undefined);
    if (present !== undefined && !present.isSymbolicLink()) return;
    // Replace the link atomically, so that readers never find the path missing.
    const temporary = `${path}.link`;
    await rm(temporary, { force: true });
    await symlink(target, temporary);
    await rename(temporary, path);
  }
}

/** A manifest that has the requested digest. */
export interface FetchedManifest {
  bytes: Buffer;
  modifiedAt: Date;
}

const fetchTimeoutMilliseconds = 10_000;
const maxManifestBytes = 1024 ** 2;

/**
 * @param nodeUrl API URL of the other node
 * @throws Error if the node is unreachable, rejects the request or has a different manifest
 */
export async function fetchManifest(
  client: BackendClient,
  { nodeUrl, model, digest }: { nodeUrl: string; model: string; digest: string },
  signal: AbortSignal,
): Promise<FetchedManifest> {
  const path = `${manifestPath}?${new URLSearchParams({ model, digest }).toString()}`;
  const limited = AbortSignal.any([signal, AbortSignal.timeout(fetchTimeoutMilliseconds)]);
  const { statusCode, body } = await client.getFromNode(nodeUrl, path, limited);
  const text = await readLimited(body, maxManifestBytes, () => new Error("the response is too large to be a manifest"));
  if (statusCode !== 200) throw new Error(`${nodeUrl} responded with ${statusCode}: ${text.slice(0, 300)}`);
  const response = manifestResponse.parse(JSON.parse(text));
  const bytes = Buffer.from(response.manifest, "utf8");
  const found = manifestDigest(bytes);
  if (found !== digest) throw new Error(`${nodeUrl} sent a manifest with digest ${found} for ${digest}`);
  return { bytes, modifiedAt: new Date(response.modified_at) };
}
