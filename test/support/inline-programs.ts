/** Programs of Pulumi that run in the process of a test. */

/**
 * An engine that refuses a program may end while components still register their outputs. Pulumi waits for none of these and
 * passes over their rejections; the test runner would fail the file for them. All others still reach it. Call it in a hook.
 */
export function passOverEndedEngines(): void {
  const listeners = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection");
  process.on("unhandledRejection", (reason, promise) => {
    if (reason instanceof Error && reason.message === "Resource monitor is terminating") return;
    for (const listener of listeners) listener(reason, promise);
  });
}
