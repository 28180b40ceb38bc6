/** `/debug/pprof/…`: the profiles of `/api/debug/profile`, at the paths and in the format that `go tool pprof` expects. */
import type { FastifyReply } from "fastify";
import * as z from "zod";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import type { App } from "./deps.ts";
import { heapSnapshotPath } from "./heap-snapshot.ts";
import { profileQuery, profilers, recordProfile } from "./profile.ts";

const loadEncoding = () => import("./pprof-encoding.ts");

const profiles = [
  {
    path: "/debug/pprof/profile",
    summary: "Record a CPU profile of the main thread, for go tool pprof",
    record: async (seconds: number, reply: FastifyReply): Promise<Buffer> =>
      (await loadEncoding()).encodeCpuProfile(await recordProfile(profilers.cpu, seconds, reply)),
  },
  {
    path: "/debug/pprof/heap",
    summary: "Record the allocations that are still in use at the end of the recording, for go tool pprof",
    record: async (seconds: number, reply: FastifyReply): Promise<Buffer> =>
      (await loadEncoding()).encodeHeapProfile(await recordProfile(profilers.heap, seconds, reply), seconds),
  },
];

const index = [
  ...profiles.map(({ path, summary }) => ({ method: "GET", path: `${path}?seconds=30`, summary })),
  {
    method: "POST",
    path: heapSnapshotPath,
    summary: "Take a heap snapshot, which pauses the node and contains its secrets",
  },
];

export function pprofRoutes(app: App): void {
  const config = { access: "admin", untimed: true } as const;
  const tags = ["debug"];
  for (const { path, summary, record } of profiles) {
    const response = {
      200: {
        description: "The profile, as gzipped protobuf",
        content: { "application/octet-stream": { schema: z.unknown() } },
      },
      ...problemResponses(400, 401, 403, 409),
    };
    app.get(
      path,
      { config, schema: { tags, summary, querystring: profileQuery, response } },
      async ({ query }, reply) => {
        const profile = await record(query.seconds, reply);
        return reply.type("application/octet-stream").send(profile);
      },
    );
  }
  const indexResponse = z.object({
    profiles: z.array(z.object({ method: z.string(), path: z.string(), summary: z.string() })),
  });
  app.get(
    "/debug/pprof/",
    {
      config,
      schema: { tags, summary: "List the profiles", response: { 200: indexResponse, ...problemResponses(401, 403) } },
    },
    () => ({ profiles: index }),
  );
  app.get("/debug/pprof/goroutine", { config, schema: { hide: true } }, () => {
    throw new ApiProblem(
      "not-found",
      "the node runs on Node.js and has no goroutines; use /debug/pprof/profile to see what it executes, or /admin/slow-queries for slow requests",
    );
  });
}
