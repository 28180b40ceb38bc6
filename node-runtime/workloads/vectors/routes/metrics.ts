/** Grape's own server had its metrics on the API port too. Prometheus scrapes the metrics port, which adds those of etcd. */
import type { FastifyInstance } from "fastify";
import { z } from "zod";
import { problemResponses } from "../../../http/problem.ts";
import type { Metrics } from "../../../metrics/metrics.ts";
import { tags } from "./common.ts";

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
