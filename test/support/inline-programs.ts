/** Pulumi programs that run inside the test process. */

/**
 * An engine that rejects a program may exit while components are still registering outputs. Pulumi ignores the resulting
 * rejections, but the test runner would fail the file. Suppresses only those. Call it in a hook.
 */
export function ignoreEngineShutdownRejections(): void {
  const listeners = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection");
  process.on("unhandledRejection", (reason, promise) => {
    if (reason instanceof Error && reason.message === "Resource monitor is terminating") return;
    for (const listener of listeners) listener(reason, promise);
  });
}
