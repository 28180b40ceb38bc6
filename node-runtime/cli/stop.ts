/** Stop signal handling for long-running commands. */
import { exitCode } from "../common/command-output.ts";

/** Resolves on the first SIGTERM or SIGINT. A second signal exits the process immediately. */
export function waitForStop(onStop?: () => void): Promise<undefined> {
  return new Promise((resolve) => {
    let isStopping = false;
    const onSignal = (): void => {
      if (isStopping) process.exit(exitCode.failure);
      isStopping = true;
      onStop?.();
      resolve(undefined);
    };
    process.on("SIGTERM", onSignal).on("SIGINT", onSignal);
  });
}
