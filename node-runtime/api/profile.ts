/** `/api/debug/profile/…`: V8's sampling profiles. They contain function names and sizes, but no data and thus no secrets. */
import type { Session } from "node:inspector/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { createClientSignal } from "../http/deadlines.ts";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import { sendJson } from "../http/send-json.ts";
import { wholeNumber } from "./shared.ts";

interface Profiler {
  summary: string;
  description: string;
  record: (session: Session, wait: () => Promise<void>) => Promise<object>;
}

const profilers: Readonly<Record<string, Profiler>> = {
  cpu: {
    summary: "Record a CPU profile",
    description: "Samples the main thread. Save the response as a .cpuprofile file for Chrome DevTools or VS Code.",
    record: async (session, wait) => {
      await session.post("Profiler.enable");
      await session.post("Profiler.start");
      await wait();
      return (await session.post("Profiler.stop")).profile;
    },
  },
  heap: {
    summary: "Record a heap profile",
    description:
      "Samples the allocations during the recording that are still in use at its end. Save the response as a .heapprofile file.",
    record: async (session, wait) => {
      await session.post("HeapProfiler.startSampling");
      await wait();
      return (await session.post("HeapProfiler.stopSampling")).profile;
    },
  },
};

/** V8's profilers belong to the process, which may have several listeners. */
let recording = false;

async function recordProfile({ record }: Profiler, seconds: number, signal: AbortSignal): Promise<object> {
  // A session within the process opens no debugging port.
  const session = new (await import("node:inspector/promises")).Session();
  if (recording)
    throw new ApiProblem("conflict", "this node is already recording a profile; retry when it has finished");
  session.connect();
  recording = true;
  try {
    // If the client disconnects or the node shuts down, the recording ends early.
    return await record(session, () => delay(seconds * 1_000, undefined, { signal }).catch(() => undefined));
  } finally {
    session.disconnect();
    recording = false;
  }
}

export function profileRoutes(parent: FastifyInstance): void {
  for (const [kind, profiler] of Object.entries(profilers)) {
    parent.withTypeProvider<ZodTypeProvider>().get(
      `/api/debug/profile/${kind}`,
      {
        config: { access: "admin", untimed: true },
        schema: {
          tags: ["debug"],
          summary: profiler.summary,
          description: profiler.description,
          querystring: z.strictObject({ seconds: wholeNumber(1, 300).default(30) }),
          response: {
            200: z.looseObject({}).describe("The profile, in V8's format"),
            ...problemResponses(400, 401, 403, 409),
          },
        },
      },
      async ({ query }, reply) => {
        const signal = createClientSignal(reply);
        const profile = await recordProfile(profiler, query.seconds, signal);
        if (signal.reason instanceof ApiProblem) throw signal.reason;
        return sendJson(reply, JSON.stringify(profile));
      },
    );
  }
}
