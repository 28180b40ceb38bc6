/** Periodically deletes the node's expired temporary files. */
import { parseDuration } from "@quorumkit/schema";
import type { AppDeps } from "../api/deps.ts";
import { logFirstFailure, Loop } from "../common/loop.ts";
import type { StartPhase } from "../common/phases.ts";
import { deleteExpiredTemporaryFiles } from "../common/temporary-files.ts";

export function cleanupPhase({ config, log }: Pick<AppDeps, "config" | "log">): StartPhase {
  let loop: Loop | undefined;
  let unsubscribe: (() => void) | undefined;
  return {
    name: "cleanup",
    startLimitMilliseconds: 1_000,
    stopLimitMilliseconds: 0,
    start: () => {
      loop = new Loop({
        round: async () => {
          const paths = await deleteExpiredTemporaryFiles(config.current, Date.now());
          if (paths.length > 0) log.info({ paths }, "deleted expired temporary files");
          return parseDuration(config.current.storage.cleanupInterval);
        },
        onError: logFirstFailure(log, "cannot delete expired temporary files"),
        backoffMilliseconds: { initial: 60_000, max: 3_600_000 },
      });
      unsubscribe = config.subscribe(() => loop?.wake());
    },
    // An interrupted deletion is harmless, so the shutdown does not wait for it.
    stop: () => {
      unsubscribe?.();
      void loop?.close();
    },
  };
}
