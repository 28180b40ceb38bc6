/** The routes that read, extend and end the pause of automatic deletion after a restore. */
import { parseDuration } from "@quorumkit/schema";
import { duration } from "@quorumkit/schema/internal/kit/duration.ts";
import * as z from "zod";
import { defaultPauseHours, deletionPausePath } from "../cluster/deletion-pause.ts";
import { problemResponses } from "../http/problem.ts";
import type { App, AppDeps } from "./deps.ts";

const pauseResponse = z.object({
  paused_until: z.iso.datetime().nullable().describe("Null if automatic deletion is not paused"),
});

const extendQuery = z.strictObject({
  duration: duration({ min: "1m", max: "365d" })
    .default(`${defaultPauseHours}h`)
    .describe("Counted from now. From 1m to 365d"),
});

const tags = ["backups"];
const config = { access: "admin" } as const;
const response = { 200: pauseResponse, ...problemResponses(400, 401, 403, 503) };

export function deletionPauseRoutes(app: App, { deletionPause }: AppDeps): void {
  const describe = async (): Promise<z.output<typeof pauseResponse>> => ({
    paused_until: (await deletionPause.read())?.toISOString() ?? null,
  });
  app.get(
    deletionPausePath,
    { config, schema: { tags, summary: "Get the pause of automatic deletion after a restore", response } },
    describe,
  );
  app.post(
    `${deletionPausePath}/extend`,
    {
      config,
      schema: {
        tags,
        summary: "Extend the pause of automatic deletion",
        description: "Never shortens the pause. Starts one if there is none.",
        querystring: extendQuery,
        response,
      },
    },
    async ({ query }) => {
      await deletionPause.extend(parseDuration(query.duration));
      return describe();
    },
  );
  app.post(
    `${deletionPausePath}/resume`,
    {
      config: { ...config, destructive: true },
      schema: {
        tags,
        summary: "Resume automatic deletion",
        description: "The retention rules apply again, also to the restored data. Idempotent.",
        response,
      },
    },
    async () => {
      await deletionPause.resume();
      return describe();
    },
  );
}
