/** `/api/debug/raft_log`: the retained revisions, together with the Raft indexes. */
import * as z from "zod";
import { problemResponses } from "../http/problem.ts";
import type { Store, WatchEvent } from "../store/store.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";
import { wholeNumber } from "./shared.ts";

const logEntriesResponse = z.object({
  node_id: z.string(),
  engine: z.string(),
  term: z.int(),
  first_index: z.int(),
  last_index: z.int(),
  commit_index: z.int(),
  raft: z
    .object({
      index: z.int().nullable(),
      applied: z.int().nullable(),
      term: z.int(),
      leader: z.string().nullable(),
    })
    .describe("Raft indexes. Null on a single node, which does not use Raft. The entries are store revisions"),
  entries: z.array(
    z.object({
      index: z.int(),
      operations: z.array(
        z.object({ type: z.enum(["put", "delete"]), key: z.string(), value_bytes: z.int().optional() }),
      ),
    }),
  ),
});

export function debugRoutes(app: App, deps: AppDeps): void {
  app.get(
    "/api/debug/raft_log",
    {
      config: { access: "admin" },
      schema: {
        tags: ["debug"],
        summary: "List recent log entries",
        description: "Returns keys and sizes, never values. Without from_index, returns the latest entries.",
        querystring: z.strictObject({
          limit: wholeNumber(1, 1000).default(100),
          from_index: wholeNumber(1, Number.MAX_SAFE_INTEGER).optional(),
        }),
        response: { 200: logEntriesResponse, ...problemResponses(400, 401, 403, 410, 503) },
      },
    },
    async ({ query }) => {
      const { revision, compactRevision, engine } = await deps.store.status();
      const raftStatus = getCluster(deps).raftStatus();
      const first = Math.max(compactRevision, 1);
      const from = query.from_index ?? Math.max(first, revision - query.limit + 1);
      return {
        node_id: deps.identity.nodeId,
        engine,
        term: raftStatus.term,
        first_index: first,
        last_index: revision,
        commit_index: revision,
        raft: {
          index: raftStatus.raftIndex,
          applied: raftStatus.appliedIndex,
          term: raftStatus.term,
          leader: raftStatus.leader,
        },
        entries: await readEntries(deps.store, from, Math.min(revision, from + query.limit - 1)),
      };
    },
  );
}

async function readEntries(store: Store, from: number, to: number) {
  const entries: { index: number; operations: ReturnType<typeof toOperation>[] }[] = [];
  if (from > to) return entries;
  // Leaving the loop ends the watch.
  for await (const { revision, events } of store.watch({ prefix: "", fromRevision: from })) {
    if (revision > to) break;
    if (events.length > 0) entries.push({ index: revision, operations: events.map(toOperation) });
    if (revision === to) break;
  }
  return entries;
}

function toOperation(event: WatchEvent) {
  if (event.type === "delete") return { type: event.type, key: event.key };
  return { type: event.type, key: event.entry.key, value_bytes: Buffer.byteLength(event.entry.value) };
}
