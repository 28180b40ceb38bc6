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
import { parseGroups, parseOrder, parseQuery, parseSearch, type Query } from "./query-input.ts";
import { runQuery } from "./query.ts";
import { Scroll } from "./scroll.ts";

const base = `${http.collectionPath}/points`;

const maxSearches = 1_000;

const getBody = z.strictObject({ ...viewFields, ids: input.list, shard_key: input.shardKey });
const filtered = z.strictObject({ filter: z.unknown().optional(), shard_key: input.shardKey });
const countBody = filtered.extend({ exact: z.boolean().nullish() });

const scrollBody = filtered.extend({
  ...viewFields,
  offset: z.unknown().optional(),
  limit: input.limit,
  order_by: z.unknown().optional(),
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

export function readRoutes(app: FastifyInstance, deps: VectorRouteDeps): void {
  const { reader } = deps;
  const config = { permission: "data:read", audited: false };
  const options = http.largeBodyOptions(deps, config);
  app.get<{ Params: { id: string } }>(`${base}/:id`, http.routeOptions(config), async (request, reply) => {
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
    if ((body.order_by ?? null) !== null) {
      if ((body.offset ?? null) !== null)
        throw invalidBody("offset", "cannot be combined with order_by; use start_from");
      const query = {
        ranking: parseOrder(body.order_by),
        prefetch: [],
        filter,
        limit: body.limit ?? 10,
        offset: 0,
        view,
      };
      const ordered = await runQuery(deps, http.toReadRequest(request), query, false);
      return http.sendParts(reply, ['{"points":', ...ordered, ',"next_page_offset":null}']);
    }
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
  const options = http.largeBodyOptions(deps, { ...config, quota: "searches" });
  for (const [path, parse, open, close] of [
    ["query", parseQuery, '{"points":', "}"],
    ["search", parseSearch, "", ""],
  ] as const) {
    app.post(`${base}/${path}`, options, async (request, reply) => {
      const query = parse(input.parseJson(getRawBody(request)));
      // Only a list can take longer than a search, and a signal costs CPU time.
      const target = { ...http.toReadRequest(request), ...(query.ranking === null && { signal: request.signal }) };
      return http.sendParts(reply, [open, ...(await runQuery(deps, target, query)), close]);
    });
    app.post(`${base}/${path}/groups`, options, async (request, reply) => {
      const query = parseGroups(input.parseJson(getRawBody(request)), parse);
      return http.sendParts(reply, ['{"groups":', ...(await runQuery(deps, http.toReadRequest(request), query)), "}"]);
    });
    app.post(`${base}/${path}/batch`, http.largeBodyOptions(deps, config), async (request, reply) => {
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
