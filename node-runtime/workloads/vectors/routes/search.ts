/** The search routes. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { problemResponses } from "../../../http/problem.ts";
import { sendJsonParts } from "../../../http/send-json.ts";
import { parseSearch, searchBodies } from "../input/search.ts";
import * as common from "./common.ts";

const scores = {
  score: z.number().describe("Higher is better"),
  distance: z.number().optional().describe("Only in mode `vector`. Lower is better"),
  order_value: z.number().optional().describe("Only with `order_by`. A date is in microseconds since the epoch"),
  group: z
    .union([z.string(), z.int()])
    .optional()
    .describe("Only with `group_by`. The results of a group are adjacent"),
};

export function searchRoutes(parent: FastifyInstance, { searcher }: common.VectorRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  for (const [path, metadataField, summary] of [
    ["/api/v1/search", "metadata", "Search by text, by vector or by both"],
    ["/api/v1/vectors/search", "payload", "Search by vector"],
  ] as const) {
    const response = z.object({
      collection: z.string(),
      mode: z.enum(["vector", "keyword", "hybrid", "sparse", "fusion", "order"]),
      results: z.array(common.documentResponses[metadataField].extend(scores)).describe("Best match first"),
    });
    app.post(
      path,
      {
        config: { permission: "search:execute", quota: "searches", bare: true, audited: false },
        validatorCompiler: common.skipBodyValidation,
        schema: {
          tags: common.tags,
          summary,
          querystring: common.readQuery,
          body: searchBodies[metadataField],
          response: { 200: response, ...problemResponses(400, 404, 409, 413, 429, 502, 503, 504) },
        },
      },
      async (request, reply) => {
        const body = common.getRawBody(request);
        const search = parseSearch(body, metadataField, request.query.consistency);
        const name = common.chooseCollection(search.collection, request.query.collection);
        const { mode, results } = await searcher.search(request.holderLimits, name, search, body);
        return sendJsonParts(reply, [`{"collection":"${name}","mode":"${mode}","results":`, ...results, "}"]);
      },
    );
  }
}
