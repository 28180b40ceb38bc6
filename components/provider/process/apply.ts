/** Applies the reconcile steps. If a node rejects its new config, it keeps or is rolled back to the old one. */
import { rm } from "node:fs/promises";
import { parseDuration, type NodeConfig } from "@quorumkit/schema";
import { apiAddress } from "../../plan/endpoints.ts";
import { writeFileAtomically } from "../core/files.ts";
import type { Context } from "../core/handler.ts";
import { formatConfigFile, writeFiles } from "../node/config-file.ts";
import { growsIntoCluster, type ReconcileStep } from "../node/reconcile-plan.ts";
import { fetchReadiness, reloadAndWait } from "../node/ready.ts";
import { getProcessFiles, type NodeProcessInputs } from "./inputs.ts";
import { type ProcessIdentity, type ProcessObservation, signalProcess } from "./process-table.ts";
import type { Runtime } from "./programs.ts";
import { InterruptedError, startNode, stopNode } from "./start.ts";

interface ApplyContext {
  inputs: NodeProcessInputs;
  wanted: NodeConfig;
  runtime: Runtime;
  observed: ProcessObservation;
  /** Environment variables with program paths, if the node is started. */
  programs: Readonly<Record<string, string>>;
  log: Context["log"];
  signal: AbortSignal;
}

/** Applies the steps and returns the resulting process. */
export async function applySteps(context: ApplyContext, steps: readonly ReconcileStep[]): Promise<ProcessIdentity> {
  const { inputs, wanted, observed } = context;
  const [current] = observed.processes;
  let result = current;
  if (steps.includes("write-files"))
    await writeFiles(inputs.configFile, Object.keys(observed.filesFound), inputs.files ?? {});
  if (steps.includes("write-config")) {
    await writeFileAtomically(inputs.configFile, formatConfigFile(wanted));
  }
  try {
    if (steps.includes("reload") && current !== undefined) await reload(context, current);
    if (steps.includes("restart")) {
      for (const identity of observed.processes) await stopNode(identity, parseDuration(inputs.stopTimeout));
    }
    if (steps.includes("start") || steps.includes("restart")) result = await start(context, wanted);
  } catch (error) {
    if (error instanceof InterruptedError) throw error;
    throw new Error(`${(error as Error).message}\n${await restore(context, steps)}`, { cause: error });
  }
  if (result === undefined) throw new Error(`no process was found for ${inputs.configFile}`);
  return result;
}

/** A node that was ready must be ready again after a restart, unless the other members have yet to start. */
function start(
  { inputs, runtime, observed, programs, log, signal }: ApplyContext,
  config: NodeConfig,
): Promise<ProcessIdentity> {
  const grows = observed.configOnDisk !== undefined && growsIntoCluster(observed.configOnDisk, config);
  return startNode({
    runtime,
    files: getProcessFiles(inputs.configFile),
    config,
    programs,
    timeout: parseDuration(inputs.startTimeout),
    requiredState: observed.response?.ready === true && !grows ? "ready" : "waiting-for-members",
    survivesCancel: observed.processes.length > 0,
    log,
    signal,
  });
}

async function reload({ wanted, observed, signal }: ApplyContext, identity: ProcessIdentity): Promise<void> {
  const waiting = reloadAndWait({
    sendReload: () => signalProcess(identity, "SIGHUP"),
    probe: () => fetchReadiness(apiAddress(wanted), 2_000),
    before: observed.response,
    wanted,
    signal,
  });
  const rejection = await waiting.catch((error: unknown) => {
    if (!signal.aborted) throw error;
    throw new InterruptedError(
      `cancelled while node ${wanted.node.id} was reloading its config; the next pulumi up checks the result`,
    );
  });
  if (rejection !== undefined) throw new Error(rejection);
}

/** Restores the old config file, and restarts the old node if it was stopped. Returns a message about the result. */
async function restore(context: ApplyContext, steps: readonly ReconcileStep[]): Promise<string> {
  const { inputs, observed } = context;
  await writeFiles(inputs.configFile, Object.keys(observed.filesFound), observed.filesFound);
  if (observed.fileText === undefined) {
    await rm(inputs.configFile, { force: true });
    await rm(getProcessFiles(inputs.configFile).programsFile, { force: true });
    return "Only the logs and the data directory were left behind.";
  }
  await writeFileAtomically(inputs.configFile, observed.fileText);
  if (!steps.includes("restart") || observed.configOnDisk === undefined)
    return "The previous config file was restored.";
  try {
    await start(context, observed.configOnDisk);
    return "The node was restarted with the previous config.";
  } catch (error) {
    return `The previous config file was restored, but the node did not start with it either: ${(error as Error).message}`;
  }
}
