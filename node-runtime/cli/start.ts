/** `start`: runs the node until it is told to stop. */
import { flushCompileCache } from "node:module";
import { resolve } from "node:path";
import type { Logger } from "pino";
import { reasonOf } from "../config/file.ts";
import { type ConfigSource, loadConfig, namedFiles } from "../config/load.ts";
import type { LiveConfig } from "../config/live-config.ts";
import { ConfigWatch, contentOf, filesNamedIn } from "../config/watch.ts";
import { startLoaded, type RunningNode } from "../node/start.ts";
import { guardEventLoop } from "../common/loop-guard.ts";
import { StartError } from "../common/phases.ts";
import { CommandError, exitCode, type Output, problemLines } from "../command/output.ts";
import { waitForStop } from "./stop.ts";

/** Time for a load balancer to see that readiness says no before the doors close. */
const drainNoticeMilliseconds = 1_000;

/** What the command line says. */
export interface StartCommandOptions {
  config: readonly string[];
  /** Whether changed files are taken over as by SIGHUP. */
  watch: boolean;
}

/** Resolves when the node has stopped. @throws ConfigError, CommandError */
export async function startCommand({ config, watch }: StartCommandOptions, output: Output): Promise<void> {
  guardEventLoop();
  const files = config.map((path) => resolve(path));
  const environment = process.env;
  const source: ConfigSource = { file: files, environment };
  const first = await loadConfig(source);
  const content = watch ? await contentOf([...files, ...filesNamedIn(first.config)]) : "";
  // Read again, so that no change between reading and watching goes unseen.
  const loaded = watch ? await loadConfig(source) : first;
  let watching: ConfigWatch | undefined;
  if (loaded.warnings.length > 0) output.err(problemLines(output, loaded.warnings));
  // A start that waits for other members ends when the node is to stop; any other is finished first.
  const stop = new AbortController();
  const stopRequested = waitForStop(() => {
    stop.abort();
  });
  const failure = waitForFailure();
  let node: RunningNode | undefined;
  try {
    node = await startLoaded(loaded, {
      configFile: namedFiles(files),
      environment,
      drainNoticeMilliseconds,
      stop: stop.signal,
      onAssembled: (live, log) => {
        process.on("SIGHUP", () => {
          // The outcome is in the log and in /api/v1/ready.
          void live.reload();
        });
        if (watch) watching = watchFiles(live, files, content, log);
      },
    });
  } catch (error) {
    await watching?.close();
    if (stop.signal.aborted) return;
    if (error instanceof StartError) {
      const { message, phase, code } = error;
      throw new CommandError(message, exitCode.failure, { phase, ...(code === undefined ? {} : { code }) });
    }
    throw error;
  }
  // Until it is written, the compiled code of all that was loaded lies in memory a second time.
  flushCompileCache();
  const failed = await Promise.race([stopRequested, failure, node.hopeless]);
  if (failed !== undefined) node.log.fatal({ err: failed }, "the node failed and stops");
  await watching?.close();
  await node.stop();
  if (failed !== undefined) {
    const reason = reasonOf(failed);
    throw new CommandError(`the node failed: ${reason}`, exitCode.failure);
  }
}

function watchFiles(live: LiveConfig, files: readonly string[], content: string, log: Logger): ConfigWatch {
  return new ConfigWatch({
    files: () => [...files, ...filesNamedIn(live.current)],
    content,
    // The outcome is in the log and in /api/v1/ready.
    reload: (steady) => live.reloadIf(steady),
    onError: (error) => {
      log.error({ err: error }, "the config files can't be watched now");
    },
  });
}

/** Resolves when something went wrong that nobody caught: the state of the process is not known any more. */
function waitForFailure(): Promise<unknown> {
  return new Promise((resolve) => {
    process.on("uncaughtException", resolve);
    process.on("unhandledRejection", resolve);
  });
}
