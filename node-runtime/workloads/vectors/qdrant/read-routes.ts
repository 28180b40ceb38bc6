/** Routes that get, scroll, count and search points. */
import type { FastifyInstance } from "fastify";
import * as z from "zod";
import { ApiProblem } from "../../../http/problem.ts";
import { TimeSlice } from "../pacer.ts";
import { invalidBody, reviseProblem } from "../problems.ts";
import { maxResponseLength } from "../render.ts";
import { getRawBody, type VectorRouteDeps } from "../routes/common.ts";
import { parseFilter } from "./filter.ts";
import * as http from "./http.ts";
import { parseId, parseIds } from "./ids.ts";
import * as input from "./input.ts";
import { PointReader } from "./point-reader.ts";
import { createRenderer, parseView, type Point, viewFields } from "./points.ts";
import { parseQuery, parseSearch, type Query } from "./query-input.ts";
import { runQuery } from "./query.ts";
import { Scroll } from "./scroll.ts";

const base = `${http.collectionPath}/points`;

const maxSearches = 100;

const getBody = z.strictObject({ ...viewFields, ids: input.list, shard_key: input.shardKey });
const filtered = z.strictObject({ filter: z.unknown().optional(), shard_key: input.shardKey });
const countBody = filtered.extend({ exact: z.boolean().nullish() });

const scrollBody = filtered.extend({
  ...viewFields,
  offset: z.unknown().optional(),
  limit: z.int().min(1).nullish(),
  order_by: input.unsupported("order_by"),
});

const batchBody = z.strictObject({
  searches: input.list.refine(({ length }) => length <= maxSearches, `must have at most ${maxSearches} searches`),
});

async function* renderArray(
  points: AsyncIterable<Point>,
  render: (point: Point) => string,
): AsyncGenerator<string, void> {
  const slice = new TimeSlice();
  let separator = "";
  yield "[";
  for await (const point of points) {
    yield separator + render(point);
    separator = ",";
    if (slice.isDue) await slice.pause();
  }
  yield "]";
}

export function readRoutes(app: FastifyInstance, { reader }: VectorRouteDeps): void {
  const options = http.routeOptions({ permission: "data:read", audited: false });
  app.get<{ Params: { id: string } }>(`${base}/:id`, options, async (request, reply) => {
    const ids = parseId("id", request.params.id);
    const points = await PointReader.open(reader, http.toReadRequest(request));
    const render = createRenderer(points.collection, parseView({ with_vector: true }, true));
    return http.sendParts(reply, [render(await points.get(ids))]);
  });
  app.post(base, options, async (request, reply) => {
    const body = http.parseBody(getBody, request);
    const ids = [...new Set(parseIds("ids", body.ids).flat())];
    const view = parseView(body, true);
    const points = await PointReader.open(reader, { ...http.toReadRequest(request), signal: request.signal });
    const render = createRenderer(points.collection, view);
    return http.streamResult(reply, renderArray(points.read(ids, view.includeVector), render));
  });
  app.post(`${base}/scroll`, options, async (request, reply) => {
    const body = http.parseBody(scrollBody, request);
    const filter = parseFilter(body.filter);
    const view = parseView(body, true);
    const points = await PointReader.open(reader, { ...http.toReadRequest(request), signal: request.signal });
    const scroll = new Scroll(points, filter, body.limit ?? 10);
    async function* render(): AsyncGenerator<string, void> {
      yield '{"points":';
      yield* renderArray(scroll.run(body.offset, view.includeVector), createRenderer(points.collection, view));
      yield `,"next_page_offset":${scroll.nextOffset}}`;
    }
    return http.streamResult(reply, render());
  });
  app.post(`${base}/count`, options, async (request, reply) => {
    const filter = parseFilter(http.parseBody(countBody, request).filter);
    const target = http.toReadRequest(request);
    // The native API counts a missing default collection as empty.
    await PointReader.open(reader, target);
    return http.sendResult(reply, { count: await reader.count(target.scope, target.name, filter, target.level) });
  });
}

export function searchRoutes(app: FastifyInstance, deps: VectorRouteDeps): void {
  const config = { permission: "search:execute", audited: false };
  for (const [path, parse, open, close] of [
    ["query", parseQuery, '{"points":', "}"],
    ["search", parseSearch, "", ""],
  ] as const) {
    app.post(`${base}/${path}`, http.routeOptions({ ...config, quota: "searches" }), async (request, reply) => {
      const query = parse(input.parseJson(getRawBody(request)));
      // Only a list can take longer than a search, and a signal costs CPU time.
      const target = { ...http.toReadRequest(request), ...(query.target === null && { signal: request.signal }) };
      return http.sendParts(reply, [open, ...(await runQuery(deps, target, query)), close]);
    });
    app.post(`${base}/${path}/batch`, http.routeOptions(config), async (request, reply) => {
      const queries = http.parseBody(batchBody, request).searches.map((body, at) => parseInBatch(parse, body, at));
      const target = { ...http.toReadRequest(request), signal: request.signal };
      const parts = await deps.searcher.withQuota(request.holderLimits?.searches, queries.length, async () => {
        const all: (string | Uint8Array)[] = [];
        for (const query of queries) {
          target.signal.throwIfAborted();
          all.push(all.length === 0 ? open : `,${open}`, ...(await runQuery(deps, target, query)), close);
          if (all.reduce((sum, part) => sum + part.length, 0) > maxResponseLength)
            throw invalidBody("searches", "the response would exceed 64 MiB; send fewer searches");
        }
        return all;
      });
      return http.sendParts(reply, ["[", ...parts, "]"]);
    });
  }
}

function parseInBatch(parse: (body: unknown) => Query, body: unknown, at: number): Query {
  try {
    return parse(body);
  } catch (error) {
    throw error instanceof ApiProblem ? reviseProblem(error, `searches[${at}]: ${error.message}`) : error;
  }
}
