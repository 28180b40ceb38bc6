/** Stop signal handling for long-running commands. */
import { exitCode } from "../command/output.ts";

/** Resolves on the first SIGTERM or SIGINT. A second signal exits the process immediately. */
export function waitForStop(onStop?: () => void): Promise<undefined> {
  return new Promise((resolve) => {
    let asked = false;
    const onSignal = (): void => {
      if (asked) process.exit(exitCode.failure);
      asked = true;
      onStop?.();
      resolve(undefined);
    };
    process.on("SIGTERM", onSignal).on("SIGINT", onSignal);
  });
}
