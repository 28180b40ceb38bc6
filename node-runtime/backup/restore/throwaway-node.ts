/** The node that a drill starts. It runs as a child process that ends with the drill. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants, setPriority } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { engineOfNode, type NodeConfig, readNodeConfig } from "@quorumkit/schema";
import { workloads } from "@quorumkit/schema/internal/workloads.ts";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { raceAbort } from "../../common/race-abort.ts";
import { failureReason } from "../../common/failure-reason.ts";
import { type Environment, getLauncherPrefix } from "../../common/programs.ts";
import { BackupError } from "../errors.ts";
import type { StateOwner } from "../types.ts";

/** The bundle has no bin/ directory: its entry point is at the top (toolchain/release/bundle.ts). */
export const nodeCommand = fileURLToPath(
  new URL(
    import.meta.url.endsWith(".ts") ? "../../bin/quorumkit-node.ts" : "../../quorumkit-node.mjs",
    import.meta.url,
  ),
);
const stopMilliseconds = 20_000;
const maxStderrCharacters = 16_000;

interface ThrowawayNode {
  /**
   * Resolves when the node logs that it is ready.
   * @throws BackupError restore-failed if it exits first
   */
  ready(signal: AbortSignal): Promise<void>;
  stop(): Promise<void>;
}

/** @param environment used to locate etcd; it must not set any node option */
export async function startThrowaway(configFile: string, environment: Environment): Promise<ThrowawayNode> {
  const prefix = await getLauncherPrefix(process.execPath, process.env);
  const args = [...prefix, process.execPath, nodeCommand, "start", "--config", configFile];
  const [program = process.execPath] = args;
  const child = spawn(program, args.slice(1), {
    env: { PATH: environment["PATH"], HOME: environment["HOME"], QUORUMKIT_ETCD: environment["QUORUMKIT_ETCD"] },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    errors = (errors + text).slice(-maxStderrCharacters);
  });
  const lines = createInterface(child.stdout);
  const ready = new Promise<void>((resolve) => {
    lines.on("line", (line) => {
      if (isReadyRecord(line)) resolve();
    });
  });
  const ended = once(child, "close");
  lowerPriority(child.pid);
  return {
    ready: async (signal) => {
      signal.throwIfAborted();
      const exitedEarly = ended.then(() => {
        throw new BackupError("restore-failed", `the restored node did not start: ${failureReason(errors, child)}`);
      });
      await raceAbort(Promise.race([ready, exitedEarly]), signal);
    },
    stop: () => stop(child, ended),
  };
}

/** Lowers a process's priority, so that a drill yields to other work on the host. */
export function lowerPriority(pid = 0): void {
  try {
    setPriority(pid, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // Some systems do not allow it. The drill then runs at normal priority.
  }
}

async function stop(child: ChildProcess, ended: Promise<unknown>): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill("SIGTERM");
  const kill = setTimeout(() => child.kill("SIGKILL"), stopMilliseconds);
  await ended;
  clearTimeout(kill);
}

function isReadyRecord(line: string): boolean {
  return (parseJson(line) as { msg?: unknown } | null | undefined)?.msg === "ready";
}

interface ThrowawayPorts {
  readonly api: number;
  readonly client: number;
  readonly peer: number;
}

const throwawayId = "drill";

/**
 * Returns the config of the throwaway node, in file format and parsed: a single node on loopback, without outbound
 * connections.
 * @param config config of the node that runs the drill, whose engine is tested
 */
export function throwawayConfig(
  config: NodeConfig,
  owner: StateOwner,
  directory: string,
  ports: ThrowawayPorts,
): { wire: Record<string, unknown>; config: NodeConfig } {
  const { consensus } = config;
  const workload = workloads.find(({ system }) => system.name === owner.system);
  // Any engine can verify the backup. This node does not run an external etcd, and has no memory for a second cluster engine.
  const usesEmbedded = consensus.mode === "external" || workload?.data.offload !== undefined;
  const engine = usesEmbedded ? "embedded" : engineOfNode(config);
  const wire = {
    system: owner.system,
    node: { id: throwawayId },
    cluster: { name: owner.cluster },
    api: { host: "127.0.0.1", port: ports.api },
    p2p: { enabled: false },
    consensus: engine === "etcd" ? { engine, ...etcdOptions(consensus, ports) } : { engine },
    storage: { data_dir: join(directory, "data"), temp_dir: join(directory, "tmp") },
    monitoring: { enabled: false },
    fault_tolerance: { enabled: false },
    backup: { enabled: false },
    recovery: { enabled: false },
    ...(workload === undefined ? {} : { [workload.name]: workload.data.drillOptions }),
  };
  const { value, errors } = readNodeConfig(wire);
  if (value === undefined) {
    throw new Error(`the drill's config: ${errors.map(({ path, message }) => `${path} ${message}`).join("; ")}`);
  }
  return { wire, config: value };
}

function etcdOptions({ quota, binary }: NodeConfig["consensus"], { client, peer }: ThrowawayPorts) {
  return { client_port: client, peer_port: peer, quota, ...(binary === undefined ? {} : { binary }) };
}
