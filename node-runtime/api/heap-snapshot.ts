/** `/debug/pprof/heapsnapshot`: V8's whole heap. It contains the node's secrets, and taking it pauses the node. */
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import * as z from "zod";
import { formatSize } from "../common/format-size.ts";
import { createTemporaryDirectory, NoTemporarySpaceError } from "../common/temporary-files.ts";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import type { App, AppDeps } from "./deps.ts";
import { runExclusively } from "./profile.ts";

export const heapSnapshotPath = "/debug/pprof/heapsnapshot";

/** The pause grows with the heap, and must stay below the minute after which the event loop watchdog kills the node. */
const maxHeapBytes = 256 * 1024 * 1024;
/** Memory that V8 needs for the graph, and the size of the file, as multiples of the heap. */
const memoryFactor = 6;
const fileFactor = 2;

/** @returns why a snapshot could kill the process, if it could */
export function findSnapshotRisk(heapBytes: number, availableBytes: number): string | undefined {
  if (heapBytes > maxHeapBytes) {
    return `the heap has ${formatSize(heapBytes)}, and a snapshot of more than ${formatSize(maxHeapBytes)} could pause the node until its watchdog restarts it`;
  }
  const needed = memoryFactor * heapBytes;
  if (needed <= availableBytes) return undefined;
  return `a snapshot needs about ${formatSize(needed)} of memory, but only ${formatSize(availableBytes)} is available`;
}

/** The leader runs the cluster's background work, and renews the lease of a primary region. */
function requireNotLeader({ cluster, regions }: AppDeps): void {
  const isLeader = cluster === undefined ? regions !== undefined : cluster.current?.raftStatus().role === "leader";
  if (!isLeader) return;
  throw new ApiProblem(
    "conflict",
    "this node is the leader, and pausing it can cause a failover; use another node, transfer leadership, or add ?force=true",
  );
}

/** @returns a file that is already deleted, so that the secrets are gone when it is closed */
async function takeSnapshot({ config, log }: AppDeps): Promise<FileHandle> {
  const { writeHeapSnapshot } = await import("node:v8");
  const { heapUsed } = process.memoryUsage();
  const risk = findSnapshotRisk(heapUsed, process.availableMemory());
  if (risk !== undefined) throw new ApiProblem("conflict", `${risk}; use /debug/pprof/heap instead`);
  await using directory = await createTemporaryDirectory(config.current, fileFactor * heapUsed).catch(
    (error: unknown) => {
      throw error instanceof NoTemporarySpaceError ? new ApiProblem("conflict", error.message) : error;
    },
  );
  const startedAt = performance.now();
  const path = writeHeapSnapshot(join(directory.path, "node.heapsnapshot"));
  log.warn({ path, paused_ms: Math.round(performance.now() - startedAt) }, "took a heap snapshot");
  return await open(path);
}

export function heapSnapshotRoutes(app: App, deps: AppDeps): void {
  app.post(
    heapSnapshotPath,
    {
      config: { access: "admin", untimed: true },
      schema: {
        tags: ["debug"],
        summary: "Take a heap snapshot",
        description:
          "Pauses the node for seconds. The snapshot contains keys, tokens and user data, so it requires the admin token itself. Save the response as a .heapsnapshot file for Chrome DevTools.",
        querystring: z.strictObject({
          force: z.enum(["true", "false"]).default("false").describe("Takes the snapshot even on the leader"),
        }),
        response: {
          200: {
            description: "The snapshot, in V8's format",
            content: { "application/octet-stream": { schema: z.unknown() } },
          },
          ...problemResponses(400, 401, 403, 409),
        },
      },
    },
    async (request, reply) => {
      // Any other admin could read the admin token from the snapshot, and keep access after being revoked.
      if (request.credential !== "admin-token") {
        throw new ApiProblem(
          "forbidden",
          "a heap snapshot contains the node's secrets, so it requires security.admin_token",
        );
      }
      if (request.query.force === "false") requireNotLeader(deps);
      const file = await runExclusively(() => takeSnapshot(deps));
      return reply.type("application/octet-stream").header("cache-control", "no-store").send(file.createReadStream());
    },
  );
}
