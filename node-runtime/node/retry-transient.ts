/** Retries transient store failures during startup, for example during a leader election or on a busy disk. */
import { ExponentialBackoff, handleWhen, retry } from "cockatiel";
import { NoQuorumError, StoreUnavailableError } from "../store/errors.ts";
import type { NodeComponents } from "./assemble.ts";

const initialDelayMilliseconds = 100;
const maxDelayMilliseconds = 2_000;

/**
 * Retries a startup step while the store is unavailable, and reports the reason. Exiting would not help: the restarted
 * process would find the same store and lose its startup progress.
 * @param work must be idempotent, even if it is unknown whether its write was applied
 * @throws any non-transient error, or the store's error once the node is stopping
 */
export async function retryTransient<Result>(
  { stop, deps: { log, state } }: Pick<NodeComponents, "stop" | "deps">,
  work: () => Promise<Result>,
): Promise<Result> {
  const policy = retry(handleWhen(isTransient), {
    maxAttempts: Number.POSITIVE_INFINITY,
    backoff: new ExponentialBackoff({ initialDelay: initialDelayMilliseconds, maxDelay: maxDelayMilliseconds }),
  });
  policy.onRetry((failure) => {
    const reason = "error" in failure && failure.error instanceof Error ? failure.error.message : "unknown error";
    state.waiting([`the store is not responding yet: ${reason}`]);
    log.warn({ reason }, "waiting for the store");
  });
  const result = await policy.execute(work, stop);
  state.waiting([]);
  return result;
}

function isTransient(error: unknown): boolean {
  return error instanceof StoreUnavailableError || error instanceof NoQuorumError;
}
