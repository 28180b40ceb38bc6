/** `/api/debug/profile/…`: V8's sampling profiles. They contain function names and sizes, but no data and thus no secrets. */
import type { HeapProfiler, Profiler as CpuProfiler } from "node:inspector";
import type { Session } from "node:inspector/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { FastifyReply } from "fastify";
import * as z from "zod";
import { createClientSignal } from "../http/deadlines.ts";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import { sendJson } from "../http/send-json.ts";
import type { App } from "./deps.ts";
import { wholeNumber } from "./shared.ts";

interface Profiler<Profile> {
  summary: string;
  description: string;
  record: (session: Session, wait: () => Promise<void>) => Promise<Profile>;
}

export const profilers: { cpu: Profiler<CpuProfiler.Profile>; heap: Profiler<HeapProfiler.SamplingHeapProfile> } = {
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
      // With V8's default of 32 KiB, a short recording often has no samples.
      await session.post("HeapProfiler.startSampling", { samplingInterval: 8_192 });
      await wait();
      return (await session.post("HeapProfiler.stopSampling")).profile;
    },
  },
};

/** V8's profilers belong to the process, which may have several listeners. */
let recording = false;

export const profileQuery = z.strictObject({ seconds: wholeNumber(1, 300).default(30) });

/** @throws ApiProblem `conflict` if a profile or a heap snapshot is in progress */
export async function runExclusively<Result>(work: () => Promise<Result>): Promise<Result> {
  if (recording)
    throw new ApiProblem("conflict", "this node is already recording a profile; retry when it has finished");
  recording = true;
  try {
    return await work();
  } finally {
    recording = false;
  }
}

/** If the client disconnects or the node shuts down, the recording ends early. */
export function recordProfile<Profile>(
  { record }: Profiler<Profile>,
  seconds: number,
  reply: FastifyReply,
): Promise<Profile> {
  const signal = createClientSignal(reply);
  return runExclusively(async () => {
    // A session within the process opens no debugging port.
    const session = new (await import("node:inspector/promises")).Session();
    session.connect();
    try {
      const profile = await record(session, () => delay(seconds * 1_000, undefined, { signal }).catch(() => undefined));
      if (signal.reason instanceof ApiProblem) throw signal.reason;
      return profile;
    } finally {
      session.disconnect();
    }
  });
}

export function profileRoutes(app: App): void {
  for (const [kind, profiler] of Object.entries<Profiler<object>>(profilers)) {
    app.get(
      `/api/debug/profile/${kind}`,
      {
        config: { access: "admin", untimed: true },
        schema: {
          tags: ["debug"],
          summary: profiler.summary,
          description: profiler.description,
          querystring: profileQuery,
          response: {
            200: z.looseObject({}).describe("The profile, in V8's format"),
            ...problemResponses(400, 401, 403, 409),
          },
        },
      },
      async ({ query }, reply) => sendJson(reply, JSON.stringify(await recordProfile(profiler, query.seconds, reply))),
    );
  }
}
