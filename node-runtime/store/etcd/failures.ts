/** Classifies failed etcd calls and converts them to store errors. */
import { NoQuorumError, StoreError, StoreUnavailableError, type WriteOutcome } from "../errors.ts";
import { GrpcError, status } from "../../grpc/status.ts";

/**
 * - `lease`: the lease does not exist; nothing was applied
 * - `refused`: etcd rejected it for another permanent reason; nothing was applied
 * - `unsent`: it never reached a leader; nothing was applied, and a retry later or elsewhere may succeed
 * - `unknown`: it may have been applied or may still be
 *
 * etcd checks the quota both before proposing a write and after applying it, and returns the same error both times.
 */
type FailureKind = "lease" | "refused" | "unsent" | "unknown";

const permanentCodes: ReadonlySet<number> = new Set([
  status.INVALID_ARGUMENT,
  status.OUT_OF_RANGE,
  status.FAILED_PRECONDITION,
  status.RESOURCE_EXHAUSTED,
  status.PERMISSION_DENIED,
  status.UNAUTHENTICATED,
  status.DATA_LOSS,
  status.NOT_FOUND,
]);

/** @param full whether the NOSPACE alarm was active before the call, in which case etcd rejects writes before proposing them */
export function classifyFailure(error: unknown, full = false): FailureKind {
  if (!(error instanceof GrpcError) || (isSpaceExceeded(error) && !full)) return "unknown";
  const { code, details } = error;
  if (code === status.NOT_FOUND && details.includes("lease not found")) return "lease";
  // etcd's Raft node dropped it before it reached any log, during a leadership transfer or without a leader.
  if (details.includes("raft proposal dropped") || details.includes("no leader")) return "unsent";
  if (!error.sent) return "unsent";
  if (permanentCodes.has(code)) return "refused";
  return "unknown";
}

export function isCompacted(error: unknown): boolean {
  return error instanceof GrpcError && error.details.includes("has been compacted");
}

export function isFutureRevision(error: unknown): boolean {
  return error instanceof GrpcError && error.details.includes("future revision");
}

/**
 * Converts a final failure to the error for the caller.
 * @param full as in {@link classifyFailure}
 */
export function toStoreError(error: unknown, full = false): StoreError {
  if (error instanceof StoreError) return error;
  if (!(error instanceof GrpcError)) {
    return createUnavailableError(error instanceof Error ? error.message : "the store failed", "unknown", error);
  }
  const { code, details } = error;
  if (details.includes("no leader")) return createNoQuorumError(error);
  if (code === status.DATA_LOSS) {
    return createCorruptAlarmError(error);
  }
  if (isSpaceExceeded(error)) {
    const advice = "run quorumkit-node free-space to reclaim the space of deleted and overwritten keys";
    return createUnavailableError(
      `etcd's space quota is exhausted; ${advice}`,
      full ? "not-applied" : "unknown",
      error,
    );
  }
  if (code === status.CANCELLED)
    return createUnavailableError("the leader changed during the request", "unknown", error);
  if (code === status.DEADLINE_EXCEEDED)
    return createUnavailableError("etcd did not respond in time", "unknown", error);
  return createUnavailableError(
    `etcd: ${details}`,
    classifyFailure(error) === "unknown" ? "unknown" : "not-applied",
    error,
  );
}

/** Like `toStoreError`, but for a read, whose outcome is always `not-applied`. */
export function toReadError(error: unknown): StoreError {
  const known = toStoreError(error);
  if (!(known instanceof StoreUnavailableError)) return known;
  return createUnavailableError(known.message, "not-applied", known.cause);
}

export function getFailureCode(error: StoreError): string {
  const { cause } = error;
  if (cause instanceof GrpcError && cause.code === status.DATA_LOSS) return "corrupt_alarm";
  return isSpaceExceeded(cause) ? "no_space" : error.code;
}

function isSpaceExceeded(error: unknown): boolean {
  return (
    error instanceof GrpcError && error.code === status.RESOURCE_EXHAUSTED && error.details.includes("space exceeded")
  );
}

/** With this alarm all members reject writes, including those with intact data. */
export function createCorruptAlarmError(cause?: unknown): StoreUnavailableError {
  const why =
    "etcd has detected that the data of a member differs from the others, and rejects writes until that member is removed";
  return createUnavailableError(why, "not-applied", cause);
}

/** The local member is known to be unresponsive. */
export function createUnresponsiveError(): StoreUnavailableError {
  return createUnavailableError("this node's etcd member does not respond", "not-applied");
}

export function createNoQuorumError(cause?: unknown): NoQuorumError {
  return new NoQuorumError("this node's etcd member knows of no leader: no majority of the members is reachable", {
    cause,
  });
}

export function createUnavailableError(message: string, outcome: WriteOutcome, cause?: unknown): StoreUnavailableError {
  return new StoreUnavailableError(message, outcome, { cause });
}
