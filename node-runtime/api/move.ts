/** The routes of `quorumkit move`: read-only mode, and the digests that compare a copy with its source. */
import {
  dataDigestPath,
  dataDigestResponse,
  readOnlyPath,
  readOnlyResponse,
  restoredDataResponse,
} from "@quorumkit/schema/internal/node-api/move.ts";
import * as z from "zod";
import { continueDataDigest, readRestoredData } from "../backup/data-digest.ts";
import { problemResponses } from "../http/problem.ts";
import type { App, AppDeps } from "./deps.ts";

const tags = ["cluster"];
const config = { access: "admin" } as const;
const errorResponses = problemResponses(400, 401, 403, 503);

export function readOnlyRoutes(app: App, { readOnly }: AppDeps): void {
  const response = { 200: readOnlyResponse, ...errorResponses };
  const describe = async () => ({ read_only: await readOnly.read() });
  app.get(readOnlyPath, { config, schema: { tags, summary: "Get the read-only mode", response } }, describe);
  app.post(
    `${readOnlyPath}/enable`,
    {
      config,
      schema: {
        tags,
        summary: "Make the cluster read-only",
        description: "After the response, no node changes the data until the mode is disabled. Idempotent.",
        querystring: z.object({
          moved_to: z.string().min(1).max(200).optional().describe("Records the stack of a verified copy"),
        }),
        response,
      },
    },
    async ({ query }) => {
      await readOnly.enable(query.moved_to);
      return describe();
    },
  );
  app.post(
    `${readOnlyPath}/disable`,
    { config, schema: { tags, summary: "Accept writes again", description: "Idempotent.", response } },
    async () => {
      await readOnly.disable();
      return describe();
    },
  );
}

export function dataDigestRoutes(app: App, { clientStore, store }: AppDeps): void {
  app.post(
    dataDigestPath,
    {
      config: { ...config, audited: false, untimed: true },
      schema: {
        tags,
        summary: "Compute the digest of a read-only cluster's data",
        description: "Each request reads a part of the keys. Repeat it until `next` is null.",
        body: z.strictObject({
          start: z.string().default("").describe("`next` of the previous response"),
          digest: z.string().max(64).default("").describe("`digest` of the previous response"),
        }),
        response: { 200: dataDigestResponse, ...errorResponses, ...problemResponses(415) },
      },
    },
    ({ body }) => continueDataDigest(clientStore, body),
  );
  app.get(
    `${dataDigestPath}/restored`,
    {
      config,
      schema: {
        tags,
        summary: "Get the digest that the cluster's data had when it was restored",
        response: { 200: restoredDataResponse, ...errorResponses },
      },
    },
    async () => ({ restored: await readRestoredData(store) }),
  );
}
