/** How a command that runs for long is told to stop. */
import { exitCode } from "../command/output.ts";

/** Resolves at the first SIGTERM or SIGINT. A second one ends the process at once. */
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
