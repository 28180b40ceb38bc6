/** Keeps a long poll from failing during an outage. */
import { setTimeout as delay } from "node:timers/promises";
import { NoQuorumError, StoreUnavailableError } from "../../../store/errors.ts";
import { hasCode } from "../problems.ts";
import type { Call } from "./action.ts";

const maxElectionMilliseconds = 8_000;

/** A Celery worker exits if a poll fails, so a receive is repeated through an election. A longer outage is an error. */
export async function waitOutElection({ deps, request }: Call, receive: () => Promise<object>): Promise<object> {
  let failingSince: number | undefined;
  for (;;) {
    try {
      return await receive();
    } catch (error) {
      failingSince ??= performance.now();
      const isTransient =
        error instanceof StoreUnavailableError ||
        error instanceof NoQuorumError ||
        hasCode(error, "upgrade-in-progress");
      const limit = Math.min(maxElectionMilliseconds, deps.settings().maxWait / 2);
      if (!isTransient || performance.now() - failingSince > limit || request.signal.aborted) throw error;
      await delay(100);
    }
  }
}
