/** `quorumkit:host:NodeProcess`: a node that runs as a local process. Its id is the path of its config file. */
import { lstat, realpath, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { configChecksum, parseDuration, type NodeConfig } from "@quorumkit/schema";
import { recordFile } from "@quorumkit/schema/internal/identity.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import { nodeProcessInputs, nodeProcessOutputs } from "../../resources/host/inputs/nodes.ts";
import { waitForOwnRotations } from "../backup/password-rotation.ts";
import { requireSafeRestart } from "../cluster/safe-restart.ts";
import type { Context, ReadResult, Handler, Properties } from "../core/handler.ts";
import { claimDirectory, ownerFile, ownsDirectory, readOwner, releaseDirectory } from "../core/ownership.ts";
import { readIfExists, writeFileAtomically } from "../core/files.ts";
import { readInputs } from "../core/inputs.ts";
import { findPortProblems } from "../core/ports.ts";
import { checkNode, getComparableConfig, getNodeConfig, getRecordedConfig } from "../node/inputs.ts";
import { toConfigParts, getRecordedFileNames, writeFiles } from "../node/config-file.ts";
import { planReconcile, describeReconcilePlan, getOutdatedOutput } from "../node/reconcile-plan.ts";
import { completeNodeInputs, diffWithRuntime, listChangesWithEffects } from "../node/on-change.ts";
import { fetchReadiness } from "../node/ready.ts";
import { createHandler } from "../core/create-handler.ts";
import { requireDedicatedDirectory } from "../node/data-directory.ts";
import { applySteps } from "./apply.ts";
import {
  claimNode,
  findDataDirectoryUser,
  rejectNodeRunningElsewhere,
  rejectDifferentData,
  type NodeClaims,
} from "./claims.ts";
import { getProcessFiles, type NodeProcessInputs } from "./inputs.ts";
import { findNodes, observeProcess, type ProcessIdentity, type ProcessObservation } from "./process-table.ts";
import { locateRuntime, providePrograms, type Runtime } from "./programs.ts";
import { archiveRemovalRecord } from "./removal-record.ts";
import { portsToCheck, stopNode } from "./start.ts";

/** How long to wait for a node's response, in milliseconds. Shorter in previews. */
const probeTimeouts = { preview: 2_000, update: 10_000 };

/** Creates the handler for one provider run. */
export function nodeProcess(): Handler {
  const wanted: NodeClaims = new Map();
  return createHandler(nodeProcessInputs, {
    replacing: ["configFile"],
    secrets: ["secretConfig", "files"],
    outputs: nodeProcessOutputs,
    getId: ({ configFile }) => configFile,

    check({ urn }, olds, news) {
      const failures = checkNode({ shape: nodeProcessInputs, identity: "configFile" }, olds, news);
      return failures.length > 0 ? failures : claimNode(wanted, urn, olds, news);
    },

    async checkLive({ urn }, olds, news) {
      if (olds !== undefined) return [];
      const conflicts = await rejectNodeRunningElsewhere(news, wanted.get(urn)?.before);
      return conflicts.length > 0 ? conflicts : rejectDifferentData(news);
    },

    completeInputs: completeNodeInputs,

    diff: (_context, request) =>
      diffWithRuntime(request, { runtimeVersion: locateRuntime(request.inputs.runtime).version }),

    async diffLive(_context, request) {
      const { id, old, inputs } = request;
      if (inputs.configFile !== id) {
        return { notes: [`the config file moves from ${id} to ${inputs.configFile}, which replaces the node`] };
      }
      const changes = listChangesWithEffects(request);
      const observed = await observe(inputs, old, probeTimeouts.preview);
      const decision = planReconcile(getRecordedConfig(old), observed, getNodeConfig(inputs));
      const notes = describeReconcilePlan(decision, observed);
      if (decision.steps.length > 0) return { changes, notes, drift: getOutdatedOutput(decision) };
      const drift = await findDrift(id, old, observed);
      if (drift !== undefined) notes.push(drift.note);
      return { changes, notes, drift: drift?.path };
    },

    predictOutputs(old, news) {
      const inputs = readInputs(nodeProcessInputs, news);
      return { ...deriveOutputs(inputs, getNodeConfig(inputs)), owner: old["owner"] };
    },

    async findBlockers(news) {
      // A running node is adopted, so its ports need not be free.
      const config = (await findNodes(String(news["configFile"]))).length > 0 ? undefined : getRecordedConfig(news);
      return config === undefined ? [] : findPortProblems(portsToCheck(config));
    },

    async create(context, inputs) {
      const directory = dirname(inputs.configFile);
      const before = await readIfExists(join(directory, ownerFile));
      const owner = await claimDirectory(directory, context.urn);
      try {
        return { ...(await reconcile(context, inputs, {})), owner };
      } catch (error) {
        // The previous owner keeps the node.
        if (before === undefined) await releaseDirectory(directory);
        else await writeFileAtomically(join(directory, ownerFile), before);
        throw error;
      }
    },

    read,

    async update(context, inputs, old) {
      const directory = dirname(inputs.configFile);
      const state = await reconcile(context, inputs, old);
      const address = apiAddress(getNodeConfig(inputs));
      await waitForOwnRotations(context, () => fetchReadiness(address, probeTimeouts.update), inputs.startTimeout);
      const owned = old["owner"] !== undefined && (await ownsDirectory(directory, old["owner"]));
      return { ...state, owner: owned ? old["owner"] : await claimDirectory(directory, context.urn) };
    },

    async delete({ log, urn }, id, old) {
      if (!(await ownsDirectory(dirname(id), old["owner"]))) {
        const holder = (await readOwner(dirname(id)))?.urn;
        await log(
          "info",
          `the node was not stopped: it now belongs to ${holder === urn ? "the replacement resource" : (holder ?? "another resource")}`,
        );
        return;
      }
      const inputs = readInputs(nodeProcessInputs, old);
      for (const identity of await findNodes(id)) await stopNode(identity, parseDuration(inputs.stopTimeout));
      if (!inputs.keepData) {
        await removeData(getComparableConfig(inputs).storage.dataDir, id);
        // A replacement would miss the data.
        await rm(join(dirname(id), recordFile), { force: true });
      }
      await rm(id, { force: true });
      await rm(getProcessFiles(id).errorFile, { force: true });
      await rm(getProcessFiles(id).programsFile, { force: true });
      await writeFiles(id, getRecordedFileNames(old), {});
      await releaseDirectory(dirname(id));
    },
  });
}

/** Detects that the node runs as desired but its pid or owner differs from the state. */
async function findDrift(
  id: string,
  old: Properties,
  { processes: [found] }: ProcessObservation,
): Promise<{ path: string; note: string } | undefined> {
  if (found !== undefined && found.pid !== old["pid"]) {
    return { path: "pid", note: `the node is running as process ${found.pid}: the new PID will be recorded` };
  }
  if (await ownsDirectory(dirname(id), old["owner"])) return undefined;
  const holder = (await readOwner(dirname(id)))?.urn ?? "another resource";
  return { path: "owner", note: `the node was adopted by ${holder}: this resource will adopt it again` };
}

async function read({ log }: Context, id: string, old: Properties): Promise<ReadResult | undefined> {
  const recorded = getRecordedConfig(old);
  const observed = await observeProcess({ configFile: id, recorded, timeoutMs: probeTimeouts.update });
  const config = observed.configOnDisk ?? recorded;
  if (config === undefined || (observed.process === "gone" && observed.fileText === undefined)) return undefined;
  if (observed.configOnDisk === undefined) {
    await log(
      "warning",
      `${id} does not contain a valid config; the recorded config is kept until the next update rewrites the file`,
    );
  }
  const inputs = readInputs(nodeProcessInputs, { ...old, configFile: id, ...toConfigParts(config) });
  const version = old["runtimeVersion"];
  const state = toState(
    inputs,
    config,
    observed.processes[0],
    typeof version === "string" ? version : (observed.response?.version ?? ""),
  );
  // An import shares the node with its current owner, whose state is either lost or about to drop the node.
  const owner = recorded === undefined ? (await readOwner(dirname(id)))?.token : old["owner"];
  return { inputs, state: { ...state, owner } };
}

async function reconcile(context: Context, inputs: NodeProcessInputs, old: Properties): Promise<Properties> {
  const { signal } = context;
  const wanted = getNodeConfig(inputs);
  const runtime = locateRuntime(inputs.runtime);
  const observed = await observe(inputs, old, probeTimeouts.update, runtime);
  const { steps } = planReconcile(getRecordedConfig(old), observed, wanted);
  const running = getRecordedConfig(old) ?? observed.configOnDisk;
  // Fetch programs before stopping the node, because this may take minutes. Include the old config for a rollback.
  const startsWith = steps.includes("restart")
    ? [observed.configOnDisk, wanted]
    : steps.includes("start")
      ? [wanted]
      : [];
  const programs = await providePrograms(
    context,
    startsWith.filter((config) => config !== undefined),
  );
  if (steps.includes("restart")) {
    const restart = { wanted, running, inputs, old, wasReady: observed.response?.ready === true };
    await requireSafeRestart(restart, { ...context, timeoutMs: parseDuration(inputs.startTimeout) });
  }
  if (startsWith.length > 0) await archiveRemovalRecord(wanted.storage.dataDir);
  const identity = await applySteps({ inputs, wanted, runtime, observed, programs, log: context.log, signal }, steps);
  return toState(inputs, wanted, identity, runtime.version);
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
    recorded: getRecordedConfig(old),
    runtime: outdated ? "outdated" : "current",
    files: { wanted: inputs.files ?? {}, before: getRecordedFileNames(old) },
    timeoutMs: limit,
  });
}

function toState(
  inputs: NodeProcessInputs,
  config: NodeConfig,
  identity: ProcessIdentity | undefined,
  runtimeVersion: string,
): Properties {
  return {
    ...inputs,
    ...deriveOutputs(inputs, config),
    status: identity === undefined ? "stopped" : "running",
    pid: identity?.pid ?? 0,
    processStartTime: identity?.startedAt ?? "",
    runtimeVersion,
  };
}

function deriveOutputs({ configFile }: NodeProcessInputs, config: NodeConfig) {
  return {
    nodeId: config.node.id,
    address: apiAddress(config),
    dataDirectory: config.storage.dataDir,
    configChecksum: configChecksum(config),
    logFile: getProcessFiles(configFile).logFile,
  };
}

/** Removes a data directory, unless another node uses it or it may contain more than a node's data. */
async function removeData(directory: string, configFile: string): Promise<void> {
  if ((await findDataDirectoryUser(directory, configFile)) !== undefined) return;
  requireDedicatedDirectory(directory, [homedir(), process.cwd()]);
  await removeLinkedDatabase(join(directory, "store", "store.sqlite"));
  await rm(directory, { recursive: true, force: true });
}

/** The link records storage.database.path if the node uses it (see node-runtime/store/embedded/location.ts). */
async function removeLinkedDatabase(link: string): Promise<void> {
  const file = await realpath(link).catch(() => undefined);
  if (file === undefined || !(await lstat(link)).isSymbolicLink()) return;
  for (const suffix of ["-wal", "-shm", "-lock", "-lock-journal", ""]) await rm(file + suffix, { force: true });
}
