/** Starts a node: runs the phases in order, each with a timeout, and stops them in reverse. */
import type { NodeConfig } from "@quorumkit/schema";
import type { Logger } from "pino";
import { evaluateLiveness } from "../api/health-evaluation.ts";
import type { LiveConfig } from "../config/live-config.ts";
import { type LoadedConfig, loadCredentialFiles } from "../config/load.ts";
import { startPhases } from "../common/phases.ts";
import { assemble } from "./assemble.ts";
import { livenessWatchdog } from "./liveness-watchdog.ts";
import { createPhases } from "./node-phases.ts";
import type { StartOptions } from "./core.ts";

export interface RunningNode {
  /** The URL of the API, for example `http://127.0.0.1:8080`. */
  url: string;
  apiPort: number | undefined;
  tlsPort: number | undefined;
  /** Undefined if monitoring is disabled. */
  metricsPort: number | undefined;
  config: LiveConfig;
  log: Logger;
  /** Resolves with an error if the node needs a restart to recover. */
  livenessFailure: Promise<Error | undefined>;
  /** The former name of `livenessFailure`. */
  hopeless: Promise<Error | undefined>;
  /** Drains and stops the node. Idempotent. */
  stop: () => Promise<void>;
}

/**
 * Starts a node in this process.
 * @throws StartError with the failed phase and the reason; ConfigError if a credential file is unreadable
 */
export async function startNode(config: NodeConfig, options: StartOptions = {}): Promise<RunningNode> {
  return startLoaded(await loadCredentialFiles(config), options);
}

/**
 * Starts a node from an already loaded config.
 * @throws StartError
 */
export async function startLoaded(loaded: LoadedConfig, options: StartOptions): Promise<RunningNode> {
  const node = await assemble(loaded, options);
  options.onAssembled?.(node.deps.config, node.deps.log);
  const { deps } = node;
  const { state } = deps;
  const stopPhases = await startPhases(createPhases(node), {
    starting: (phase) => {
      state.starting(phase);
    },
    started: (phase, milliseconds) => {
      deps.log.debug({ phase, milliseconds }, "phase started");
    },
    stopped: (phase, milliseconds) => {
      deps.log.debug({ phase, milliseconds }, "phase stopped");
    },
    stopFailed: (phase, error) => {
      deps.log.error({ phase, err: error }, "phase did not stop cleanly");
    },
  });
  const { api } = node.started;
  deps.log.info(
    { url: api?.url, metrics_port: node.started.metricsServer?.port, term: deps.term(), checksum: loaded.checksum },
    "ready",
  );
  const livenessFailure = livenessWatchdog(() => evaluateLiveness(deps), node.drain.signal);
  let stopping: Promise<void> | undefined;
  return {
    url: api?.url ?? "",
    apiPort: api?.port,
    tlsPort: api?.tlsPort,
    metricsPort: node.started.metricsServer?.port,
    config: deps.config,
    log: deps.log,
    livenessFailure,
    hopeless: livenessFailure,
    stop: () => {
      stopping ??= stopPhases().finally(() => {
        state.stopped();
        node.loop.stop();
        deps.load.stop();
        deps.log.info("stopped");
      });
      return stopping;
    },
  };
}
