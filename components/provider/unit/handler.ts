/** `quorumkit:host:NodeUnit`: a node that runs as a systemd unit on a host reached over SSH. Its ID is `host/unit`, with the host's first address. */
import { join } from "node:path";
import { checksumOf, configChecksum, mapAt, parseDuration, type NodeConfig, shellQuote } from "@quorumkit/schema";
import { recordFile } from "@quorumkit/schema/internal/identity.ts";
import { admissionFile, nodeUnitInputs, nodeUnitOutputs } from "../../resources/host/inputs/nodes.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import { commandFile, configFileName, getNodeBinary, unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import { waitForOwnRotations } from "../backup/password-rotation.ts";
import { requireSafeRestart } from "../cluster/safe-restart.ts";
import { Claims, isOwnedBy, parseOwner } from "../core/ownership.ts";
import type { CheckFailure, Context, Handler, Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import {
  checkNode,
  getComparableConfig,
  getNodeConfig,
  hasConfig,
  getRecordedConfig,
  rejectUnsafeAdoption,
} from "../node/inputs.ts";
import { createAdmission, formatConfigFile, parseConfig, toConfigParts } from "../node/config-file.ts";
import { completeNodeInputs, diffWithRuntime, listChangesWithEffects } from "../node/on-change.ts";
import {
  growsIntoCluster,
  planReconcile,
  describeReconcilePlan,
  type ObservedNode,
  getOutdatedOutput,
} from "../node/reconcile-plan.ts";
import { followStartup, isRemoved, type ReadyResponse, reloadAndWait, runsConfig } from "../node/ready.ts";
import { locateRuntime } from "../process/programs.ts";
import { createHandler } from "../core/create-handler.ts";
import { getBundle, type Bundle } from "./bundle.ts";
import { createDirectoriesScript, type NodeUnitInputs, renderNodeUnit } from "./inputs.ts";
import { install } from "./install.ts";
import { fetchRemoteReadiness } from "./remote-http.ts";
import {
  claimUnit,
  deleteUnit,
  getOwnerUrn,
  hasFailed,
  inspectUnit,
  type ListedHosts,
  readJournal,
  reloadUnit,
  removeUnit,
  restartUnit,
  writeUnitFiles,
} from "./remote-unit.ts";
import { runRemoteOrThrow } from "./ssh.ts";

/** How long to wait for a node's response, in milliseconds. */
const probeTimeout = 10_000;

/** Creates the handler for one provider run. */
export function nodeUnit(listed: ListedHosts = new Map()): Handler {
  const claims = new Claims();
  return createHandler(nodeUnitInputs, {
    replacing: ["host"],
    secrets: ["secretConfig", "files"],
    outputs: nodeUnitOutputs,
    getId: (inputs) => `${inputs.host}/${unitName(getNodeConfig(inputs).node.id)}`,

    check({ urn }, olds, news) {
      const failures = checkNode({ shape: nodeUnitInputs, identity: "host" }, olds, news);
      if (failures.length > 0) return failures;
      return [...rejectDuplicateNode(claims, urn, news), ...rejectHostChange(urn, olds, news)];
    },

    completeInputs: completeNodeInputs,

    async diff(_context, request) {
      const bundle = await getBundle(locateRuntime(request.inputs.runtime));
      return diffWithRuntime(request, { runtimeChecksum: bundle.checksum });
    },

    async diffLive(_context, request) {
      const { inputs, old } = request;
      if (request.changes.some(({ kind }) => kind === "replace")) return {};
      const changes = listChangesWithEffects(request);
      const bundle = await getBundle(locateRuntime(inputs.runtime));
      const { decision, observed, remote } = await observeAndPlan(inputs, old, bundle);
      const notes = describeReconcilePlan(decision, observed);
      if (!isOwnedBy(remote.ownerText, old["owner"])) {
        notes.push(`the node was adopted by ${getOwnerUrn(remote)}: this resource will adopt it again`);
        return { changes, notes, drift: "owner" };
      }
      return { changes, notes, drift: decision.steps.length > 0 ? getOutdatedOutput(decision) : undefined };
    },

    predictOutputs(_old, news) {
      const config = getNodeConfig(readInputs(nodeUnitInputs, news));
      return { nodeId: config.node.id, configChecksum: configChecksum(config) };
    },

    create: (context, inputs) => reconcileUnit(context, inputs, {}),

    async read(_context, id, old) {
      const recorded = getRecordedConfig(old);
      const [host = "", unit = ""] = id.split("/");
      const nodeId = /^quorumkit-(.*)\.service$/.exec(unit)?.[1];
      if (nodeId === undefined)
        throw new Error(`the import ID must be HOST/quorumkit-NODE.service, got ${JSON.stringify(id)}`);
      const base = readInputs(nodeUnitInputs.omit({ config: true, secretConfig: true }), { host, ...old });
      const remote = await inspectUnit(base, nodeId, [configFileName]);
      const config = parseConfig(remote.files[configFileName]) ?? recorded;
      if (remote.unitText === undefined || config === undefined) return undefined;
      const inputs = readInputs(nodeUnitInputs, { ...base, ...toConfigParts(config) });
      const state = toState(inputs, config, toText(old["runtimeChecksum"]), remote.unitText);
      // An import shares the unit with its current owner, as the import of a process does.
      const owner = recorded === undefined ? parseOwner(remote.ownerText)?.token : old["owner"];
      return { inputs, state: { ...state, owner, status: remote.active ? "running" : "stopped" } };
    },

    async update(context, inputs, old) {
      const state = await reconcileUnit(context, inputs, old);
      const probe = () => fetchReadiness(inputs, apiAddress(getNodeConfig(inputs)));
      await waitForOwnRotations(context, probe, inputs.startTimeout);
      return state;
    },

    delete(context, _id, old) {
      const inputs = readInputs(nodeUnitInputs, old);
      const { node, cluster, storage } = getComparableConfig(inputs);
      const remove = () => removeNode(inputs, node.id, inputs.keepData ? undefined : storage.dataDir);
      return deleteUnit(inputs, node.id, { cluster: cluster.name, listed, token: old["owner"], remove }, context);
    },
  });
}

function removeNode(inputs: NodeUnitInputs, id: string, data?: string): Promise<void> {
  const files = [configFileName, commandFile, admissionFile, ...Object.keys(inputs.files ?? {})];
  // With the record, a replacement would miss the deleted data.
  return removeUnit(inputs, id, data === undefined ? files : [...files, recordFile], data);
}

/** Queries a node from the unit's host. */
function fetchReadiness(inputs: NodeUnitInputs, address: string, strict = false): Promise<ReadyResponse | undefined> {
  return fetchRemoteReadiness({ ...inputs, node: getNodeBinary(inputs) }, address, probeTimeout, { strict });
}

/** Rejects a node that another component of the program has claimed. */
function rejectDuplicateNode(claims: Claims, urn: string, news: Properties): CheckFailure[] {
  const { host } = news;
  if (typeof host !== "string" || !hasConfig(news)) return [];
  const reason = claims.claimOrExplain(`node ${getNodeConfig(news).node.id} on ${host}`, urn);
  return reason === undefined ? [] : [{ property: "host", reason }];
}

/** On a different host the node would start empty. The preflight of a cluster decides whether its nodes may do that. */
function rejectHostChange(urn: string, olds: Properties | undefined, news: Properties): CheckFailure[] {
  const before = olds?.["host"];
  const after = news["host"];
  const recorded = getRecordedConfig(olds);
  if (typeof before !== "string" || typeof after !== "string" || recorded === undefined) return [];
  if (before === after || olds?.["keepData"] === false || recorded.node.address !== undefined) return [];
  const { dataDir } = recorded.storage;
  const reason =
    `host cannot change from ${before} to ${after} in place: the data of ${recorded.node.id} is in ${dataDir} on ${before}. ` +
    `Revert the change, move the data to a new stack (docs/move.md), or: 1. pulumi destroy (keeps the data); 2. copy ${dataDir} to ${after}; 3. pulumi up. ` +
    `If both names refer to the same host, run pulumi up --replace ${shellQuote(urn)}`;
  return [{ property: "host", reason }];
}

async function observeAndPlan(inputs: NodeUnitInputs, old: Properties, bundle: Bundle, strict = false) {
  const wanted = getNodeConfig(inputs);
  const remote = await inspectUnit(inputs, wanted.node.id, [configFileName, ...Object.keys(inputs.files ?? {})]);
  const rendered = await renderNodeUnit(inputs, wanted, bundle);
  const recorded = getRecordedConfig(old);
  const configOnDisk = parseConfig(remote.files[configFileName]);
  const running = recorded ?? configOnDisk;
  // An interrupted update may have restarted the node at its new address.
  const addresses = new Set([running, configOnDisk].flatMap((config) => (config ? [apiAddress(config)] : [])));
  let response: ReadyResponse | undefined;
  if (remote.active) for (const address of addresses) response ??= await fetchReadiness(inputs, address, strict);
  // The files on the host prove nothing: an interrupted update may have written them without a reload. Nor does the state, if
  // another one has taken the node over since.
  const loadedFiles = isOwnedBy(remote.ownerText, old["owner"]) ? mapAt(old, "files") : {};
  const isSameRuntime = old["runtimeChecksum"] === bundle.checksum;
  const observed: ObservedNode = {
    process: remote.active ? "running" : "gone",
    configOnDisk,
    response: response?.nodeId === wanted.node.id ? response : undefined,
    runtime: remote.unitText === rendered.unit ? "current" : isSameRuntime ? "other-unit" : "outdated",
    changedFiles: Object.keys(inputs.files ?? {}).filter((name) => inputs.files?.[name] !== loadedFiles[name]),
  };
  return { decision: planReconcile(recorded, observed, wanted), observed, remote, rendered, response, running };
}

async function reconcileUnit(context: Context, inputs: NodeUnitInputs, old: Properties): Promise<Properties> {
  const { urn, signal } = context;
  const bundle = await getBundle(locateRuntime(inputs.runtime));
  const wanted = getNodeConfig(inputs);
  const { id } = wanted.node;
  // Uploads may take minutes, so they precede the observation.
  await install(inputs, { configDirectory: unitConfigDirectory(id), bundle }, context);
  // The stop rule lets a member that does not respond restart, so a failure of SSH must not look like one.
  const hasPeers = wanted.cluster.peers.length > 0;
  const { decision, remote, rendered, response, running } = await observeAndPlan(inputs, old, bundle, hasPeers);
  const { steps } = decision;
  const configText = remote.files[configFileName];
  const failures = remote.active && !hasConfig(old) ? rejectUnsafeAdoption(configText, wanted) : [];
  if (failures.length > 0) throw new Error(failures.map(({ reason }) => reason).join("\n"));
  await runRemoteOrThrow(inputs, "preparing the host", createDirectoriesScript(inputs, wanted));
  if (steps.includes("restart")) {
    const ssh = { ...inputs, node: getNodeBinary(inputs) };
    const restart = { wanted, running, inputs, old, ssh, wasReady: response?.ready === true };
    await requireSafeRestart(restart, { ...context, timeoutMs: parseDuration(inputs.startTimeout) });
  }
  const write = (files: Readonly<Record<string, string>>, mode: string, owner = inputs.serviceUser) =>
    writeUnitFiles(inputs, id, files, { mode, owner });
  const isAdmitted = !hasConfig(old) || !remote.active || isRemoved(response);
  await write({ ...inputs.files, ...(isAdmitted && createAdmission()) }, "0400");
  if (steps.includes("write-config")) await write({ [configFileName]: formatConfigFile(wanted) }, "0600");
  try {
    if (steps.includes("reload")) {
      const rejection = await reloadAndWait({
        sendReload: () => reloadUnit(inputs, id),
        probe: () => fetchReadiness(inputs, apiAddress(wanted)),
        before: response,
        wanted,
        signal,
      });
      if (rejection !== undefined) throw new Error(rejection);
    } else if (steps.some((step) => step === "start" || step === "restart")) {
      await restartUnit(inputs, id, rendered.unit);
      // A node that was ready must be ready again, unless the other members have yet to start.
      const wasReady = response?.ready === true && running !== undefined && !growsIntoCluster(running, wanted);
      await waitForStart(inputs, wanted, !wasReady && hasPeers, context);
    }
  } catch (error) {
    if (signal.aborted && remote.active) {
      const reason = `cancelled while node ${id} on ${inputs.host} was applying its new config`;
      throw new Error(`${reason}: the node continues, and the next pulumi up waits for it`, { cause: error });
    }
    if (configText === undefined || remote.unitText === undefined) {
      await removeNode(inputs, id);
      throw error;
    }
    await write(remote.files, "0400");
    await write({ [configFileName]: configText }, "0600");
    // A node that rejected a reload still serves, and the stop rule has not allowed it to stop.
    if (steps.includes("reload"))
      throw new Error(`${(error as Error).message}\nThe previous files were restored.`, { cause: error });
    await restartUnit(inputs, id, remote.unitText);
    throw new Error(`${(error as Error).message}\nThe previous config and unit were restored and started.`, {
      cause: error,
    });
  }
  await write({ [commandFile]: rendered.command }, "0700", "root");
  const owner = await claimUnit(inputs, id, remote, { urn, token: old["owner"] });
  return { ...toState(inputs, wanted, bundle.checksum, rendered.unit), owner };
}

/** @param mayWait also accepts a node that waits for members that start later */
async function waitForStart(
  inputs: NodeUnitInputs,
  wanted: NodeConfig,
  mayWait: boolean,
  { log, signal }: Context,
): Promise<void> {
  const { id } = wanted.node;
  const limit = parseDuration(inputs.startTimeout);
  const measure = followStartup((line) => void log("info", line));
  const hasStarted = (response: ReadyResponse | undefined): boolean =>
    runsConfig(response, id, configChecksum(wanted)) && (response.ready || (mayWait && response.waitingForMembers));
  const { seen } = await poll(
    async () => ({ failed: await hasFailed(inputs, id), response: await fetchReadiness(inputs, apiAddress(wanted)) }),
    ({ failed, response }) => failed || hasStarted(response),
    limit,
    signal,
    ({ response }) => measure([response]),
  );
  if (hasStarted(seen.response)) return;
  const reasons = seen.response === undefined ? "it does not respond" : seen.response.reasons.join("; ");
  const reason = seen.failed
    ? "has failed"
    : `was not ready within ${limit / 1000} s of its last progress (the target's start_timeout): ${reasons}`;
  throw new Error(`node ${id} on ${inputs.host} ${reason}\nLast log lines:\n${await readJournal(inputs, id)}`);
}

function toState(inputs: NodeUnitInputs, config: NodeConfig, runtimeChecksum: string, unit: string): Properties {
  const { id } = config.node;
  return {
    ...inputs,
    nodeId: id,
    unit: unitName(id),
    configFile: join(unitConfigDirectory(id), configFileName),
    status: "running",
    runtimeChecksum,
    unitChecksum: checksumOf(unit),
    configChecksum: configChecksum(config),
  };
}

function toText(value: unknown): string {
  return typeof value === "string" ? value : "";
}
