/** Transfers single blocks to and from the disks of other nodes. It does not verify them. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { computeDigest } from "@quorumkit/schema/internal/node-api/signature.ts";
import type { Dispatcher } from "undici";
import { request } from "../../../common/connections.ts";
import { PeerAgent } from "../../../cluster/peer-auth/peer-agent.ts";
import { getBlockDirectory } from "../../../p2p/settings.ts";
import type { ClusterNode, WorkloadContext } from "../../workload.ts";
import { diskFull } from "../problems.ts";
import { type BlockRef, folderOf } from "./block.ts";
import { readUpTo } from "./directory.ts";
import { allocate } from "./pool.ts";

export const blocksPath = "/api/v1/artifacts/-/blocks";

/** Any node of a region responds to it, with a copy from wherever there is one. */
export function regionBlockUrl(block: BlockRef): string {
  return `${blockUrl(block)}&from=cluster`;
}

function blockUrl({ id, hash, size }: BlockRef): string {
  return `${blocksPath}/${id}/${hash}?size=${size}`;
}

const timeouts = { headersTimeout: 20_000, bodyTimeout: 20_000 };
const collectAfterBytes = 1024 * 1024;
const connectMilliseconds = 3_000;
/** libp2p's own stall timeout would keep a client waiting for too long. */
const p2pMilliseconds = 10_000;

/** Reads a body into one buffer. A longer body is cut off after one extra byte, which fails verification. */
export async function collect(body: AsyncIterable<Buffer> | Iterable<Buffer>, size: number): Promise<Buffer> {
  const bytes = allocate(size + 1);
  let length = 0;
  for await (const chunk of body) {
    length += chunk.copy(bytes, length);
    if (length > size) break;
  }
  // Node.js allocates each chunk, and V8 would let them pile up: the chunks are large, but their objects are tiny.
  if (length > collectAfterBytes) globalThis.gc?.({ type: "minor" });
  return bytes.subarray(0, length);
}

export class Peers {
  readonly #context: Pick<WorkloadContext, "peers" | "p2p" | "config">;
  readonly #agent = new PeerAgent({ failoverMilliseconds: connectMilliseconds });

  constructor(context: Pick<WorkloadContext, "peers" | "p2p" | "config">) {
    this.#context = context;
  }

  /** Undefined if the node has no intact copy. */
  async read(node: ClusterNode, block: BlockRef): Promise<Buffer | undefined> {
    const { statusCode, body } = await this.#send(node, "GET", block);
    return statusCode === 404 ? undefined : collect(body, block.size);
  }

  async hasIntactCopy(node: ClusterNode, block: BlockRef): Promise<boolean> {
    const { statusCode, body } = await this.#send(node, "HEAD", block);
    await body.dump();
    return statusCode === 200;
  }

  /** Resolves when the node has synced the block to its disk. */
  async write(node: ClusterNode, block: BlockRef, bytes: Buffer): Promise<void> {
    const { statusCode, body } = await this.#send(node, "PUT", block, bytes);
    await body.dump();
    if (statusCode !== 204) throw new Error(`${node.nodeId} responded with ${statusCode}`);
  }

  /** Undefined if libp2p is disabled or no provider has the block. */
  async readOverP2p(providers: readonly ClusterNode[], block: BlockRef): Promise<Buffer | undefined> {
    if (providers.length === 0) return undefined;
    const { hash: digest, size } = block;
    const wanted = { digest, size, folder: folderOf(block.id), providers: providers.map(({ nodeId }) => nodeId) };
    const path = join(getBlockDirectory(this.#context.config().storage), digest);
    try {
      await this.#context.p2p().fetchBlock(wanted, AbortSignal.timeout(p2pMilliseconds));
      return await readUpTo(path, size);
    } catch {
      return undefined;
    } finally {
      await Promise.allSettled([path, `${path}.partial`].map((file) => rm(file, { force: true })));
    }
  }

  async close(): Promise<void> {
    await this.#agent.destroy();
  }

  async #send(
    { nodeId, apiUrl }: ClusterNode,
    method: "GET" | "HEAD" | "PUT",
    block: BlockRef,
    body: Buffer | null = null,
  ): Promise<Dispatcher.ResponseData> {
    const { peers } = this.#context;
    if (peers === undefined || apiUrl === undefined) throw new Error(`${nodeId} is not reachable`);
    const path = blockUrl(block);
    const headers = { authorization: await peers.authorize({ method, path, bodyDigest: computeDigest("") }) };
    const dispatcher = await this.#agent.get(peers.tls, this.#context.config().network);
    const response = await request(apiUrl + path, { method, headers, body, dispatcher, ...timeouts });
    if (response.statusCode < 300) return response;
    const text = await response.body.text();
    if (response.statusCode === 404) return response;
    throw response.statusCode === 507
      ? diskFull()
      : new Error(`${nodeId} responded with ${response.statusCode} ${text}`);
  }
}
