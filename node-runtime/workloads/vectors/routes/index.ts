import * as z from "zod";
import type { FastifyInstance } from "fastify";
import type { Metrics } from "../../../metrics/metrics.ts";
import { admitConfinedKeys } from "../../../http/access/principal-limits.ts";
import { problemResponses } from "../../../http/problem.ts";
import { acceptJsonFromCurl, acceptRawJson } from "../../../http/json-body.ts";
import { acceptStreams } from "../../../http/streamed-body.ts";
import { qdrantRoutes } from "../qdrant/routes.ts";
import { aliasRoutes } from "./aliases.ts";
import { collectionRoutes } from "./collections.ts";
import { tags, type VectorRouteDeps } from "./common.ts";
import { queryRoutes, readRoutes } from "./reads.ts";
import { searchRoutes } from "./search.ts";
import { transferRoutes } from "./transfers.ts";
import { writeRoutes } from "./writes.ts";

export function vectorRoutes(app: FastifyInstance, deps: VectorRouteDeps): void {
  for (const [acceptBodies, ...routes] of [
    [acceptJsonFromCurl, collectionRoutes, aliasRoutes, readRoutes],
    [acceptRawJson, writeRoutes, queryRoutes, searchRoutes],
    [acceptStreams, transferRoutes],
    [acceptRawJson, qdrantRoutes],
  ] as const) {
    void app.register((scope, _options, done) => {
      acceptBodies(scope);
      admitConfinedKeys(scope);
      for (const addRoutes of routes) addRoutes(scope, deps);
      done();
    });
  }
}

/** Grape's own server had its metrics on the API port too. Prometheus scrapes the metrics port, which adds those of etcd. */
export function metricsRoute(app: FastifyInstance, metrics: Metrics): void {
  const text = { description: "The node's metrics", content: { "text/plain": { schema: z.string() } } };
  app.get(
    "/metrics",
    {
      config: { permission: "metrics:read", audited: false },
      schema: { tags, summary: "Metrics in Prometheus format", response: { 200: text, ...problemResponses(401, 403) } },
    },
    async (_request, reply) => reply.type(metrics.contentType).send(await metrics.text()),
  );
}
