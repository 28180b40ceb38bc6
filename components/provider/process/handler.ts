/** `quorumkit:host:NodeProcess`: a node that runs as a local process. Its id is the path of its config file. */
import { rm } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, isAbsolute, join, relative } from "node:path";
import { configChecksum, parseDuration, type NodeConfig } from "@quorumkit/schema";
import { apiAddress } from "../../plan/endpoints.ts";
import type { Context, Difference, Found, Handler, Previews, Properties } from "../core/handler.ts";
import { claimDirectory, ownerFile, ownsDirectory, readOwner, releaseDirectory } from "../core/ownership.ts";
import { readIfThere, writePrivately } from "../core/files.ts";
import { kindOf } from "../core/inputs.ts";
import { findPortProblems } from "../core/ports.ts";
import { checkNode, configOf, recordedConfig } from "../node/inputs.ts";
import { partsOf, recordedFiles, writeFiles } from "../node/config-file.ts";
import { decide, explain, outdatedOutput } from "../node/decide.ts";
import { completeNode, listOnChange, withRuntime } from "../node/on-change.ts";
import { applySteps } from "./apply.ts";
import { claimNode, findUser, refuseElsewhere, refuseOtherData, type WantedNodes } from "./claims.ts";
import { filesOf, nodeProcessInputs, type NodeProcessInputs, nodeProcessOutputs } from "./inputs.ts";
import { findNodes, observeProcess, type ProcessIdentity, type ProcessObservation } from "./process-table.ts";
import { putRemovalAside, requireQuorumWithout } from "./quorum.ts";
import { locateRuntime, providePrograms, type Runtime } from "./programs.ts";
import { portsToCheck, stopNode } from "./start.ts";

/** How long to wait for a node's response, in milliseconds. Shorter in previews. */
const patience = { preview: 2_000, update: 10_000 };

const { standard, byState, inputsOf, changesOf } = kindOf(nodeProcessInputs, ["configFile"]);

/** Creates the handler for one provider run. */
export function nodeProcess(): Handler {
  const wanted: WantedNodes = new Map();
  const check: Previews["check"] = ({ urn }, olds, news) => {
    const failures = checkNode({ shape: nodeProcessInputs, identity: "configFile" }, olds, news);
    return Promise.resolve(failures.length > 0 ? failures : claimNode(wanted, urn, olds, news));
  };
  return {
    ...standard,
    byState: { check, complete: completeNode, diff: withRuntime(byState.diff, runtimeOf) },
    secrets: ["secretConfig", "files"],
    outputs: nodeProcessOutputs,

    async check(context, olds, news) {
      const problems = await check(context, olds, news);
      if (problems.length > 0 || olds !== undefined) return problems;
      const elsewhere = await refuseElsewhere(news, wanted.get(context.urn)?.before);
      return elsewhere.length > 0 ? elsewhere : refuseOtherData(news);
    },

    complete: completeNode,

    async diff(_context, id, old, news): Promise<Difference> {
      const inputs = inputsOf(news);
      const changes = changesOf(old, inputs);
      if (inputs.configFile !== id) {
        return { changes, notes: [`config file: moves from ${id} to ${inputs.configFile}, the node is replaced`] };
      }
      changes.push(...listOnChange(news));
      const observed = await observe(inputs, old, patience.preview);
      const decision = decide(recordedConfig(old), observed, configOf(inputs));
      const notes = explain(decision, observed);
      const drift = decision.steps.length > 0 ? undefined : await findDrift(id, old, observed);
      if (drift !== undefined) notes.push(drift.note);
      if (changes.length === 0 && (decision.steps.length > 0 || drift !== undefined)) {
        changes.push({ path: drift?.path ?? outdatedOutput(decision), kind: "update", input: false });
      }
      return { changes, notes };
    },

    foresee(old, news) {
      const inputs = inputsOf(news);
      const { nodeId, address, dataDirectory, configChecksum: checksum, logFile } = outputsOf(inputs, configOf(inputs));
      return { nodeId, address, dataDirectory, configChecksum: checksum, logFile, owner: old["owner"] };
    },

    async hindrances(news) {
      // A running node is adopted, so its ports need not be free.
      const config = (await findNodes(String(news["configFile"]))).length > 0 ? undefined : recordedConfig(news);
      return config === undefined ? [] : findPortProblems(portsToCheck(config));
    },

    async create(context, news) {
      const { urn } = context;
      const inputs = inputsOf(news);
      const directory = dirname(inputs.configFile);
      const before = await readIfThere(join(directory, ownerFile));
      await putRemovalAside(configOf(inputs).storage.dataDir);
      const owner = await claimDirectory(directory, urn);
      try {
        return { id: inputs.configFile, state: { ...(await bringUp(context, inputs, {})), owner } };
      } catch (error) {
        // The previous owner keeps the node.
        if (before === undefined) await releaseDirectory(directory);
        else await writePrivately(join(directory, ownerFile), before);
        throw error;
      }
    },

    read,

    async update(context, id, old, news) {
      const { urn } = context;
      const state = await bringUp(context, inputsOf(news), old);
      const owned = old["owner"] !== undefined && (await ownsDirectory(dirname(id), old["owner"]));
      return { ...state, owner: owned ? old["owner"] : await claimDirectory(dirname(id), urn) };
    },

    async delete({ log, urn }, id, old) {
      if (!(await ownsDirectory(dirname(id), old["owner"]))) {
        const holder = (await readOwner(dirname(id)))?.urn;
        await log(
          "info",
          `the node is left alone: it belongs to ${holder === urn ? "its replacement" : (holder ?? "another resource")} now`,
        );
        return;
      }
      const inputs = inputsOf(old);
      const { processes } = await observeProcess({ configFile: id, patience: 0 });
      for (const identity of processes) await stopNode(identity, parseDuration(inputs.stopTimeout));
      if (!inputs.keepData) await removeData(configOf(inputs).storage.dataDir, id);
      await rm(id, { force: true });
      await rm(filesOf(id).errorFile, { force: true });
      await writeFiles(id, recordedFiles(old), {});
      await releaseDirectory(dirname(id));
    },
  };
}

/** Returns the version of the runtime that the node would start from. */
function runtimeOf(news: Properties) {
  return Promise.resolve({ runtimeVersion: locateRuntime(inputsOf(news).runtime).version });
}

/** Detects that the node runs as desired but its pid or owner differs from the state. */
async function findDrift(
  id: string,
  old: Properties,
  { processes: [found] }: ProcessObservation,
): Promise<{ path: string; note: string } | undefined> {
  if (found !== undefined && found.pid !== old["pid"]) {
    return { path: "pid", note: `the node runs as process ${found.pid}: it will be recorded` };
  }
  if (await ownsDirectory(dirname(id), old["owner"])) return undefined;
  const holder = (await readOwner(dirname(id)))?.urn ?? "another resource";
  return { path: "owner", note: `the node was taken over by ${holder}: it will be taken back` };
}

async function read({ log }: Context, id: string, old: Properties): Promise<Found | undefined> {
  const recorded = recordedConfig(old);
  const observed = await observeProcess({ configFile: id, recorded, patience: patience.update });
  const config = observed.filed ?? recorded;
  if (config === undefined || (observed.process === "gone" && observed.fileText === undefined)) return undefined;
  if (observed.filed === undefined) {
    await log("warning", `${id} holds no valid config; the recorded one is kept until the next update writes it again`);
  }
  const inputs = inputsOf({ ...old, configFile: id, ...partsOf(config) });
  const version = old["runtimeVersion"];
  const state = describe(
    inputs,
    config,
    observed.processes[0],
    typeof version === "string" ? version : (observed.full?.version ?? ""),
  );
  // An import shares the node with its current owner, whose state is either lost or about to drop the node.
  const owner = recorded === undefined ? (await readOwner(dirname(id)))?.token : old["owner"];
  return { inputs, state: { ...state, owner } };
}

async function bringUp(context: Context, inputs: NodeProcessInputs, old: Properties): Promise<Properties> {
  const { signal } = context;
  const wanted = configOf(inputs);
  const runtime = locateRuntime(inputs.runtime);
  const observed = await observe(inputs, old, patience.update, runtime);
  const { steps } = decide(recordedConfig(old), observed, wanted);
  const running = recordedConfig(old) ?? observed.filed;
  // Fetch programs before stopping the node, because this may take minutes. Include the old config for a rollback.
  const startsWith = steps.includes("restart") ? [observed.filed, wanted] : steps.includes("start") ? [wanted] : [];
  const programs = await providePrograms(
    context,
    startsWith.filter((config) => config !== undefined),
  );
  if (steps.includes("restart") && observed.full?.ready === true && running !== undefined) {
    await requireQuorumWithout(running, wanted, patience.update, signal);
  }
  const identity = await applySteps({ inputs, wanted, runtime, observed, programs, signal }, steps);
  return describe(inputs, wanted, identity, runtime.version);
}

function observe(
  inputs: NodeProcessInputs,
  old: Properties,
  limit: number,
  runtime: Runtime = locateRuntime(inputs.runtime),
): Promise<ProcessObservation> {
  const started = old["runtimeVersion"];
  const outdated = typeof started === "string" && started !== runtime.version;
  return observeProcess({
    configFile: inputs.configFile,
    recorded: recordedConfig(old),
    runtime: outdated ? "outdated" : "current",
    files: { wanted: inputs.files ?? {}, before: recordedFiles(old) },
    patience: limit,
  });
}

function describe(
  inputs: NodeProcessInputs,
  config: NodeConfig,
  identity: ProcessIdentity | undefined,
  runtimeVersion: string,
): Properties {
  const process = {
    status: identity === undefined ? "stopped" : "running",
    pid: identity?.pid ?? 0,
    processStartTime: identity?.startedAt ?? "",
    runtimeVersion,
  } as const;
  return { ...inputs, ...outputsOf(inputs, config), ...process };
}

function outputsOf({ configFile }: NodeProcessInputs, config: NodeConfig) {
  return {
    nodeId: config.node.id,
    address: apiAddress(config),
    dataDirectory: config.storage.dataDir,
    configChecksum: configChecksum(config),
    logFile: filesOf(configFile).logFile,
  };
}

/** Removes a data directory, unless another node uses it or it may contain more than a node's data. */
async function removeData(directory: string, configFile: string): Promise<void> {
  if ((await findUser(directory, configFile)) !== undefined) return;
  const holds = (place: string) => {
    const way = relative(directory, place);
    return way === "" || (!way.startsWith("..") && !isAbsolute(way));
  };
  if (directory.split("/").filter((part) => part !== "").length < 2 || holds(homedir()) || holds(process.cwd())) {
    throw new Error(
      `storage.data_dir: ${directory} is not removed, it holds more than the data of a node. ` +
        "Remove the data yourself and set keep_data of the target to true.",
    );
  }
  await rm(directory, { recursive: true, force: true });
}
