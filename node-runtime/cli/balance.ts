/** `balance`: runs the load balancer until it receives a stop signal. */
import { resolve } from "node:path";
import { Balancer } from "../balancer/balancer.ts";
import { ConfigWatcher } from "../config/watch.ts";
import { CommandError } from "../common/command-output.ts";
import { waitForStop } from "./stop.ts";

/**
 * Resolves after the balancer has stopped.
 * @throws ConfigError, CommandError
 */
export async function balanceCommand({ config, watch }: { config: string; watch: boolean }): Promise<void> {
  const stopRequested = waitForStop();
  const running: { balancer?: Balancer } = {};
  process.on("SIGHUP", () => {
    // The log and metrics report the outcome. During startup, the files are freshly read anyway.
    void running.balancer?.reload();
  });
  const balancer = await Balancer.start(resolve(config));
  running.balancer = balancer;
  const watcher = watch ? watchFiles(balancer) : undefined;
  const end = await Promise.race([stopRequested, balancer.exited]);
  await watcher?.close();
  await balancer.stop();
  if (end !== undefined) throw new CommandError(`nginx exited ${end}`);
}

/** Starts with empty content: this costs one extra reload, but no change before the first poll is missed. */
function watchFiles(balancer: Balancer): ConfigWatcher {
  return new ConfigWatcher({
    files: () => balancer.files,
    content: "",
    reload: (steady) => balancer.reload(steady),
    onError: (error) => {
      balancer.log.error({ err: error }, "cannot watch the config files");
    },
  });
}
