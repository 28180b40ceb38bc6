/** Measures how long the scheduler takes to place a request in a large fleet. */
import { createScheduler, request } from "../../../node-runtime/workloads/inference/scheduling/testing/scheduler.ts";

export const placementBackends = 64;
const warmRounds = 20_000;
const rounds = 50_000;

/** @returns microseconds of CPU time */
export async function measurePlacement(): Promise<number> {
  const ids = Array.from({ length: placementBackends }, (_, index) => `node-${index}/local`);
  const { scheduler } = createScheduler(
    undefined,
    ids.map((id) => ({ id, maxConcurrent: 1_000 })),
  );
  const placementRequest = request({ prefix: "p" });
  const schedule = async (times: number): Promise<void> => {
    for (let each = 0; each < times; each += 1) {
      (await scheduler.schedule(placementRequest)).release({ kind: "succeeded", firstTokenMilliseconds: 10 });
    }
  };
  await schedule(warmRounds);
  const begin = process.cpuUsage();
  await schedule(rounds);
  const { user, system } = process.cpuUsage(begin);
  scheduler.stop();
  return Number(((user + system) / rounds).toFixed(1));
}
