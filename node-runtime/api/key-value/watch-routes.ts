/**
 * `/api/v1/kv-watch`: changes under a prefix as server-sent events. The event ID is the revision, and only the last event of
 * a revision carries it. A client that reconnects with `Last-Event-ID` therefore receives a partially seen revision again.
 */
import type { ServerResponse } from "node:http";
import { getKeyValueLimits, keyValueSection } from "@quorumkit/schema/internal/workloads/limits.ts";
import * as z from "zod";
import { tooManyOpen } from "../../http/connection-limiter.ts";
import { onTerminate } from "../../http/access/open-requests.ts";
import { toProblem } from "../../http/error-handlers.ts";
import { ApiProblem, problemResponses, problemDocument } from "../../http/problem.ts";
import { requireKeyAccess } from "../../http/access/principal-limits.ts";
import { requestIdHeader } from "../../http/request.ts";
import type { WatchBatch } from "../../store/store.ts";
import type { App, AppDeps } from "../deps.ts";
import { wholeNumber } from "./routes.ts";
import { eventJson, keyspacePrefix } from "./keyspace.ts";

/** Interval of the heartbeat comment that shows proxies and clients that an idle watch is alive. */
const heartbeatMilliseconds = 15_000;

const contentType = "text/event-stream; charset=utf-8";

/** A client that reads nothing for this long is disconnected. */
const stallTimeoutMs = 60_000;

const serverSentEvent: z.ZodType = z.object({
  id: z.string().optional(),
  event: z.string(),
  data: z.string().describe("JSON"),
});
const eventStream = { description: "Events", content: { "text/event-stream": { schema: serverSentEvent } } };

const watchQuery = z.strictObject({
  prefix: z.string().default("").describe("Key prefix. Defaults to all keys"),
  from_revision: wholeNumber("First revision to stream. By default, only future changes are streamed")
    .refine((revision) => revision >= 1, "must be at least 1")
    .meta({ pattern: "^[1-9]\\d{0,14}$" })
    .optional(),
});

export function watchRoutes(app: App, deps: AppDeps): void {
  const { config, drain, onWatches } = deps;
  const store = deps.clientStore;
  let open = 0;
  const count = (change: number): void => {
    open += change;
    onWatches(open);
  };
  app.get(
    "/api/v1/kv-watch",
    {
      schema: {
        tags: ["key-value"],
        summary: "Watch keys by prefix",
        description:
          "Streams server-sent events of type put, delete, progress, end and error. The event ID is the revision; send it as Last-Event-ID to resume after it. If the revision has been compacted, the response is 410 and the client must list again. If the client's access is revoked, the stream ends with an error event that gives the reason.",
        querystring: watchQuery,
        response: { 200: eventStream, ...problemResponses(400, 410, 503) },
      },
      config: { stream: true, bare: true },
    },
    async (request, reply) => {
      requireKeyAccess(request.holderLimits, request.query.prefix);
      // A HEAD response has no body, so there is nothing to wait for.
      if (request.method === "HEAD") return reply.type(contentType).send("");
      const fromRevision = parseResumeRevision(request.headers["last-event-id"]) ?? request.query.from_revision;
      if (open >= getKeyValueLimits(config.current).maxWatchers) {
        const detail = `too many watches: ${open} are open, which is the limit (${keyValueSection}.max_watchers)`;
        throw tooManyOpen(detail);
      }
      const abort = new AbortController();
      let rejection: ApiProblem | undefined;
      reply.raw.once("close", () => {
        abort.abort();
      });
      onTerminate(reply, (problem) => {
        rejection = problem;
        abort.abort();
      });
      const watch = store.watch({
        prefix: keyspacePrefix + request.query.prefix,
        ...(fromRevision === undefined ? {} : { fromRevision }),
        signal: AbortSignal.any([drain, abort.signal]),
      });
      count(1);
      try {
        const rest = watch[Symbol.asyncIterator]();
        const first = await rest.next();
        if (first.done === true) throw rejection ?? new ApiProblem("not-ready", "the node is draining");
        reply.hijack();
        reply.raw.writeHead(200, {
          "content-type": contentType,
          "cache-control": "no-store",
          "x-accel-buffering": "no",
          "x-content-type-options": "nosniff",
          [requestIdHeader]: request.id,
        });
        await sendEvents(reply.raw, {
          first: first.value,
          rest,
          rejection: () => rejection,
          endReason: () => (drain.aborted ? "draining" : "closed"),
        });
      } finally {
        count(-1);
      }
      return reply;
    },
  );
}

/** Returns the revision after the last one that the client has seen. */
function parseResumeRevision(header: string | string[] | undefined): number | undefined {
  if (header === undefined || header === "") return undefined;
  if (typeof header !== "string" || !/^\d{1,15}$/.test(header)) {
    throw new ApiProblem("invalid-request", "headers last-event-id: must be the ID of an event, which is a revision");
  }
  return Number(header) + 1;
}

interface WatchStream {
  /** The first batch was read in advance, to check that the revision has not been compacted. */
  first: WatchBatch;
  rest: AsyncIterator<WatchBatch>;
  /** Returns the error if the client's access was revoked. */
  rejection: () => ApiProblem | undefined;
  /** The reason that is sent if the node ends the watch. */
  endReason: () => string;
}

/** Sends batches until the watch ends, the client disconnects or the store fails. Never throws. */
async function sendEvents(response: ServerResponse, stream: WatchStream): Promise<void> {
  // oxlint-disable-next-line no-restricted-globals -- the keepalive of one response
  const heartbeat = setInterval(() => {
    if (!response.writableNeedDrain) response.write(": heartbeat\n\n");
  }, heartbeatMilliseconds);
  response.on("error", () => {
    // The client has disconnected. The `destroyed` checks below handle that.
  });
  try {
    await send(response, formatBatch(stream.first));
    for (;;) {
      const next = await stream.rest.next();
      const rejection = stream.rejection();
      if (rejection !== undefined) throw rejection;
      if (next.done === true || response.destroyed) break;
      await send(response, formatBatch(next.value));
    }
    response.end(`event: end\ndata: ${JSON.stringify({ reason: stream.endReason() })}\n\n`);
  } catch (error) {
    if (!response.destroyed) {
      response.end(`event: error\ndata: ${JSON.stringify(problemDocument(toProblem(error), "about:blank"))}\n\n`);
    }
  } finally {
    clearInterval(heartbeat);
    await stream.rest.return?.();
  }
}

function formatBatch({ revision, events }: WatchBatch): string {
  if (events.length === 0) return `id: ${revision}\nevent: progress\ndata: {"revision":${revision}}\n\n`;
  return events
    .map((event, position) => {
      const id = position === events.length - 1 ? `id: ${revision}\n` : "";
      return `${id}event: ${event.type}\ndata: ${eventJson(event).replaceAll(/[\r\n]/g, " ")}\n\n`;
    })
    .join("");
}

/** Writes with backpressure: waits for a slow client, which in turn pauses the watch in the store. */
async function send(response: ServerResponse, text: string): Promise<void> {
  if (response.write(text) || response.destroyed) return;
  await new Promise<void>((resolve) => {
    const timer = setTimeout(() => response.destroy(), stallTimeoutMs);
    const done = (): void => {
      clearTimeout(timer);
      response.off("drain", done);
      response.off("close", done);
      resolve();
    };
    response.on("drain", done);
    response.on("close", done);
  });
}
