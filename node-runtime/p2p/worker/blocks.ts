/** /quorumkit/blocks/1: serves blocks to peers, and fetches blocks and verifies their digests. */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { Connection, Stream } from "@libp2p/interface";
import { peerIdFromString } from "@libp2p/peer-id";
import * as z from "zod";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { P2pError } from "../errors.ts";
import type { FetchedBlock, FetchRequest } from "../protocol.ts";
import type { PeerContext } from "./context.ts";
import { digestPattern, openBlock, PartialBlock } from "./block-files.ts";
import { bodyFrameBytes, readFrame, readJson, StreamReader, writeBody, writeJson } from "./streams.ts";
import { handlerForTrusted } from "./trust.ts";

const blocksProtocol = "/quorumkit/blocks/1";

/** Larger than any model. It only bounds invalid requests. */
const sizeLimitBytes = 16 * 1024 ** 4;
const headLimitBytes = 1024;

const requestSchema = z.strictObject({
  digest: z.string().regex(digestPattern),
  offset: z.int().nonnegative().max(sizeLimitBytes),
  folder: z.string().optional(),
});

const responseSchema = z.discriminatedUnion("status", [
  z.strictObject({ status: z.literal("found"), size: z.int().nonnegative().max(sizeLimitBytes) }),
  z.strictObject({ status: z.literal("absent") }),
]);

export class BlockExchange {
  readonly #context: PeerContext;
  readonly #fetches = new Map<string, Promise<FetchedBlock>>();

  constructor(context: PeerContext) {
    this.#context = context;
  }

  async start(): Promise<void> {
    const handler = handlerForTrusted(this.#context.trust, (stream) => this.#provide(stream));
    await this.#context.host.handle(blocksProtocol, handler, {
      maxInboundStreams: 8,
      maxOutboundStreams: 8,
    });
  }

  /**
   * Fetches a block. Concurrent fetches of the same block share one transfer.
   * @throws P2pError
   */
  async fetch(wanted: FetchRequest, signal: AbortSignal): Promise<FetchedBlock> {
    const { digest, size } = wanted;
    if (!digestPattern.test(digest)) {
      throw new P2pError("invalid-argument", `digest: ${digest} is not 64 lower-case hex digits of SHA-256`);
    }
    if (!Number.isSafeInteger(size) || size < 0 || size > sizeLimitBytes) {
      throw new P2pError("invalid-argument", `size: ${size} is not between 0 and ${sizeLimitBytes} bytes`);
    }
    const running = this.#fetches.get(digest);
    if (running !== undefined) return running;
    const fetching = this.#fetch(wanted, signal).finally(() => {
      this.#fetches.delete(digest);
    });
    this.#fetches.set(digest, fetching);
    return fetching;
  }

  async #provide(stream: Stream): Promise<void> {
    const { settings, counter } = this.#context;
    const stallMilliseconds = settings.timings.stall;
    try {
      const { digest, offset, folder } = await readJson(
        new StreamReader(stream, stallMilliseconds),
        requestSchema,
        headLimitBytes,
      );
      const block = await openBlock(settings, digest, offset, folder);
      if (block === null) {
        await writeJson(stream, { status: "absent" }, stallMilliseconds);
      } else {
        await writeJson(stream, { status: "found", size: block.size }, stallMilliseconds);
        await writeBody(stream, counted(block.chunks, counter), { limitBytes: block.size, stallMilliseconds });
      }
      await stream.close({ signal: AbortSignal.timeout(stallMilliseconds) });
    } catch (error) {
      // The peer disconnected or sent an invalid request. Aborting the stream is the only report needed.
      stream.abort(error instanceof Error ? error : new Error(String(error)));
    }
  }

  async #fetch({ digest, size, providers, folder }: FetchRequest, signal: AbortSignal): Promise<FetchedBlock> {
    const directory = this.#context.settings.blockDirectory;
    const present = await stat(join(directory, digest)).catch(() => undefined);
    if (present?.size === size) return { path: join(directory, digest), resumedFrom: size, sources: [] };
    const block = await PartialBlock.open(directory, digest, size);
    const resumedFrom = block.offset;
    const sources = new Set<string>();
    const failures: string[] = [];
    let mismatched = false;
    let open = true;
    try {
      // The partial file from an earlier attempt may already be complete.
      const candidates: (Connection | undefined)[] = [...this.#candidates(providers)];
      if (block.offset === size) candidates.unshift(undefined);
      for (const connection of candidates) {
        const name = connection === undefined ? "the partial file" : this.#getPeerName(connection);
        if (connection !== undefined) {
          signal.throwIfAborted();
          const before = block.offset;
          try {
            await this.#receive(connection, { digest, size, folder }, block, signal);
          } catch (error) {
            failures.push(`${name}: ${getErrorMessage(error)}`);
          }
          if (block.offset > before) sources.add(name);
        }
        if (block.offset < size) continue;
        if (block.matches()) {
          open = false;
          return { path: await block.publish(), resumedFrom, sources: [...sources] };
        }
        mismatched = true;
        failures.push(`${name}: its data does not match the digest`);
        await block.restart();
        sources.clear();
      }
      throw toFetchError(digest, failures, { mismatched, hasPartialData: block.offset > 0 || sources.size > 0 });
    } finally {
      if (open) await (block.offset === 0 ? block.discard() : block.keep());
    }
  }

  async #receive(
    connection: Connection,
    { digest, size, folder }: Omit<FetchRequest, "providers">,
    block: PartialBlock,
    signal: AbortSignal,
  ): Promise<void> {
    const { settings, counter } = this.#context;
    const stallMilliseconds = settings.timings.stall;
    const stream = await connection.newStream(blocksProtocol, {
      signal: AbortSignal.any([signal, AbortSignal.timeout(stallMilliseconds)]),
    });
    const abort = (): void => {
      stream.abort(new Error("the fetch was cancelled"));
    };
    signal.addEventListener("abort", abort, { once: true });
    try {
      const reader = new StreamReader(stream, stallMilliseconds);
      await writeJson(stream, { digest, offset: block.offset, folder }, stallMilliseconds);
      const head = await readJson(reader, responseSchema, headLimitBytes);
      if (head.status === "absent") throw new Error("it does not have the block");
      if (head.size !== size) throw new Error(`its block has ${head.size} bytes, expected ${size}`);
      while (block.offset < size) {
        const chunk = await readFrame(reader, bodyFrameBytes);
        if (chunk.byteLength === 0) throw new Error("it sent an incomplete block");
        if (block.offset + chunk.byteLength > size) throw new Error("it sent more bytes than the block has");
        await block.append(chunk);
        counter.add("blockBytesReceived", chunk.byteLength);
      }
      await stream.close({ signal: AbortSignal.timeout(stallMilliseconds) });
    } catch (error) {
      stream.abort(error instanceof Error ? error : new Error(String(error)));
      throw error;
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }

  /** Returns one connection per provider: the named ones in order, or else all trusted peers. */
  #candidates(providers: readonly string[] | undefined): Connection[] {
    const { trust } = this.#context;
    const peers =
      providers === undefined
        ? this.#context.host.getPeers().map(String)
        : [...new Set(providers.flatMap((nodeId) => trust.getPeerIds(nodeId)))];
    return peers.flatMap((peerId) =>
      trust.trusts(peerId) ? this.#context.host.getConnections(peerIdFromString(peerId)).slice(0, 1) : [],
    );
  }

  #getPeerName(connection: Connection): string {
    const peerId = connection.remotePeer.toString();
    return this.#context.trust.getNodeId(peerId) ?? peerId;
  }
}

function toFetchError(
  digest: string,
  failures: readonly string[],
  state: { mismatched: boolean; hasPartialData: boolean },
): P2pError {
  const details = failures.length === 0 ? "no provider is connected" : failures.join("; ");
  if (state.hasPartialData) return new P2pError("block-incomplete", `block ${digest} is not complete yet: ${details}`);
  if (state.mismatched) {
    return new P2pError("block-corrupt", `block ${digest} was rejected and deleted: ${details}`);
  }
  return new P2pError("block-absent", `block ${digest} was not found: ${details}`);
}

async function* counted(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>, counter: PeerContext["counter"]) {
  for await (const chunk of chunks) {
    yield chunk;
    counter.add("blockBytesSent", chunk.byteLength);
  }
}
