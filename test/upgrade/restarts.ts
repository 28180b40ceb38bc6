/** Observes a rolling update from outside, through the members' readiness endpoints. */
import { setTimeout as delay } from "node:timers/promises";
import { requestJson } from "../support/json-request.ts";
import type { ApiClient, Load } from "./clients.ts";

/** Between polls, in ms. A restart takes many times as long. */
const pause = 100;

/** The time from a member's first refused connection until it is ready again. */
export interface Restart {
  address: string;
  /** The members that were still restarting when this one stopped. */
  overlaps: string[];
  /** What each client got acknowledged in that time. Undefined until the member is ready. */
  progress?: number[];
}

/** Runs `update` and returns the restarts that happened meanwhile, in order. */
export async function observeRestarts(api: ApiClient, load: Load, update: () => Promise<void>): Promise<Restart[]> {
  const restarts: Restart[] = [];
  const ongoing = new Map<string, { restart: Restart; before: number[] }>();
  const poll = async () => {
    const states = await Promise.all(api.addresses.map((address) => probe(api, address)));
    const filterMembers = (state: string) => api.addresses.filter((_, index) => states[index] === state);
    for (const address of filterMembers("ready")) {
      const { restart, before = [] } = ongoing.get(address) ?? {};
      if (restart) restart.progress = load.count().map((count, index) => count - (before[index] ?? 0));
      ongoing.delete(address);
    }
    for (const address of filterMembers("down").filter((member) => !ongoing.has(member))) {
      const restart = { address, overlaps: [...ongoing.keys()] };
      restarts.push(restart);
      ongoing.set(address, { restart, before: load.count() });
    }
  };
  const updated = update();
  const finished = Promise.allSettled([updated]).then(() => true);
  while (!(await Promise.race([finished, delay(pause, false)]))) await poll();
  await updated;
  await poll();
  return restarts;
}

async function probe({ agent }: ApiClient, address: string): Promise<"ready" | "down" | "not ready"> {
  try {
    return (await requestJson(`${address}/api/v1/ready`, { agent })).status === 200 ? "ready" : "not ready";
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ECONNREFUSED" ? "down" : "not ready";
  }
}
