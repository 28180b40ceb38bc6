/** Lets concurrent pulls share one request to an upstream, while each has its own deadline. */
import { aborted } from "node:util";

export function share<Result>(
  running: Map<string, Promise<Result>>,
  key: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const result = running.get(key) ?? work().finally(() => running.delete(key));
  running.set(key, result);
  return result;
}

/** Stops waiting when the signal aborts. The work continues. */
export function withDeadline<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  const deadline = aborted(signal, work).then((): never => {
    throw signal.reason;
  });
  return Promise.race([work, deadline]);
}
