/**
 * Pulumi captures a stack trace for each of its promises. A component with many children has thousands, and they take half
 * of its time. The traces only serve to debug leaked promises (PULUMI_DEBUG_PROMISE_LEAKS).
 */

/** Runs `work` with a stack trace limit of 1. An error that it throws still gets the caller's stack. */
export function withShortTraces<Result>(work: () => Result): Result {
  if (process.env["PULUMI_DEBUG_PROMISE_LEAKS"] !== undefined) return work();
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 1;
  try {
    return work();
  } catch (error) {
    Error.stackTraceLimit = stackTraceLimit;
    const here = { stack: "" };
    Error.captureStackTrace(here, withShortTraces);
    if (error instanceof Error) error.stack = `${error.stack ?? ""}${here.stack.slice(here.stack.indexOf("\n"))}`;
    throw error;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
