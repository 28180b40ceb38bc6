/** `start`: runs the node until it receives a stop signal. */
import { flushCompileCache } from "node:module";
import { resolve } from "node:path";
import { describeNodejsBug } from "@quorumkit/schema/internal/nodejs-version.ts";
import type { Logger } from "pino";
import { describeError } from "../config/file.ts";
import { type ConfigSource, loadConfig, toFileOrList } from "../config/load.ts";
import type { LiveConfig } from "../config/live-config.ts";
import { ConfigWatcher, fingerprintContents, getReferencedFiles } from "../config/watch.ts";
import { startLoaded, type RunningNode } from "../node/start.ts";
import { guardEventLoop } from "../common/loop-guard.ts";
import { StartError } from "../common/phases.ts";
import { CommandError, exitCode, type Output } from "../common/command-output.ts";
import { useDeployedPrograms } from "../process/deployed-programs.ts";
import { formatProblems } from "../config/problems.ts";
import { waitForStop } from "./stop.ts";

/** Gives a load balancer time to see the failing readiness probe before the listeners close. */
const drainNoticeMilliseconds = 1_000;

export interface StartCommandOptions {
  config: readonly string[];
  /** Whether to reload changed files as on SIGHUP. */
  watch: boolean;
}

/**
 * Resolves after the node has stopped.
 * @throws ConfigError, CommandError
 */
export async function startCommand({ config, watch }: StartCommandOptions, output: Output): Promise<void> {
  guardEventLoop();
  const files = config.map((path) => resolve(path));
  const environment = process.env;
  const source: ConfigSource = { file: files, environment };
  const first = await loadConfig(source);
  await useDeployedPrograms(files);
  const content = watch ? await fingerprintContents([...files, ...getReferencedFiles(first.config)]) : "";
  // Load again, so that a change between the first load and the start of the watch is not missed.
  const loaded = watch ? await loadConfig(source) : first;
  let watcher: ConfigWatcher | undefined;
  if (loaded.warnings.length > 0) output.err(formatProblems(output, loaded.warnings));
  // A stop signal aborts a startup that is waiting for other members. Any other startup completes first.
  const stop = new AbortController();
  const stopRequested = waitForStop(() => {
    stop.abort();
  });
  const failure = waitForFailure();
  let node: RunningNode | undefined;
  try {
    node = await startLoaded(loaded, {
      configFile: toFileOrList(files),
      environment,
      drainNoticeMilliseconds,
      stop: stop.signal,
      onAssembled: (live, log) => {
        const bug = describeNodejsBug(process.versions.node);
        if (bug !== undefined) log.warn(`${bug}; upgrade Node.js and restart the node`);
        process.on("SIGHUP", () => {
          // The log and /api/v1/ready report the outcome.
          void live.reload();
        });
        if (watch) watcher = watchFiles(live, files, content, log);
      },
    });
  } catch (error) {
    await watcher?.close();
    if (stop.signal.aborted) return;
    if (error instanceof StartError) {
      const { message, phase, code } = error;
      throw new CommandError(message, exitCode.failure, { phase, ...(code === undefined ? {} : { code }) });
    }
    throw error;
  }
  // Until the cache is flushed, the compiled code of all loaded modules is in memory twice.
  flushCompileCache();
  const failed = await Promise.race([stopRequested, failure, node.livenessFailure]);
  if (failed !== undefined) node.log.fatal({ err: failed }, "the node failed and is stopping");
  await watcher?.close();
  await node.stop();
  if (failed !== undefined) {
    const reason = describeError(failed);
    throw new CommandError(`the node failed: ${reason}`);
  }
}

function watchFiles(live: LiveConfig, files: readonly string[], content: string, log: Logger): ConfigWatcher {
  return new ConfigWatcher({
    files: () => [...files, ...getReferencedFiles(live.current)],
    content,
    // The log and /api/v1/ready report the outcome.
    reload: (steady) => live.reloadIf(steady),
    onError: (error) => {
      log.error({ err: error }, "cannot watch the config files");
    },
  });
}

/** Resolves on an uncaught error, after which the state of the process is unknown. */
function waitForFailure(): Promise<unknown> {
  return new Promise((resolve) => {
    process.on("uncaughtException", resolve);
    process.on("unhandledRejection", resolve);
  });
}
