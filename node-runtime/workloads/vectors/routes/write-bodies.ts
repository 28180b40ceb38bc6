/** Receives and parses the bodies of write requests. */
import { Readable } from "node:stream";
import { errorCodes, type FastifyReply, type FastifyRequest } from "fastify";
import { invalidBody } from "../problems.ts";
import type { ParsedItems, ParsedWrite, ParseOptions, WriteKind } from "../input/documents.ts";
import { smallBodyBytes } from "../input/fields.ts";
import { maxIds } from "../qdrant/ids.ts";
import { getRawBody, type VectorRouteDeps } from "./common.ts";

export class WriteBodies {
  readonly #deps: Pick<VectorRouteDeps, "settings" | "parser">;
  readonly #batchKind: WriteKind;
  readonly #streamed = new WeakMap<FastifyRequest, ParsedItems>();

  constructor(deps: Pick<VectorRouteDeps, "settings" | "parser">, batchKind: WriteKind) {
    this.#deps = deps;
    this.#batchKind = batchKind;
  }

  /** A `preParsing` hook that takes the documents out of a large batch. Fastify then receives only the rest. */
  readonly streamBatch = async (
    request: FastifyRequest,
    _reply: FastifyReply,
    payload: Readable,
  ): Promise<Readable> => {
    const { bodyLimit } = request.routeOptions;
    const declared = Number(request.headers["content-length"]);
    if (declared <= smallBodyBytes || declared > bodyLimit) return payload;
    let received = 0;
    async function* read(): AsyncGenerator<Buffer, void> {
      for await (const chunk of payload.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        if ((received += chunk.length) > bodyLimit) throw new errorCodes.FST_ERR_CTP_BODY_TOO_LARGE();
        yield chunk;
      }
    }
    try {
      const { items, envelope } = await this.#deps.parser.parseBatch(
        read(),
        this.#getOptions(this.#batchKind, request),
      );
      // An upsert in columns has no list, so its documents are in the rest.
      if (items.count > 0) this.#streamed.set(request, items);
      return Object.assign(Readable.from([envelope]), { receivedEncodedLength: received });
    } catch (error) {
      // Many clients read the response only after they have sent the whole body.
      payload.resume();
      throw request.raw.errored === error ? invalidBody("", "was interrupted") : error;
    }
  };

  async parse(kind: WriteKind, request: FastifyRequest): Promise<ParsedWrite> {
    const body = getRawBody(request);
    const streamed = this.#streamed.get(request);
    // The body may be large, and the request stays in memory until the batch is indexed.
    request.body = undefined;
    this.#streamed.delete(request);
    return { ...(await this.#deps.parser.parse(body, this.#getOptions(kind, request))), ...streamed };
  }

  #getOptions(kind: WriteKind, { query }: FastifyRequest): ParseOptions {
    const { writes, compression } = this.#deps.settings();
    // In the hook, the query has not been validated yet.
    const partial =
      kind === "batch" && String((query as { partial?: string | boolean }).partial).toLowerCase() === "true";
    return { kind, maxBatchSize: kind === "points" ? maxIds : writes.maxBatchSize, compression, partial };
  }
}
