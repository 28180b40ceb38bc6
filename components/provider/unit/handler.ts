/** `quorumkit:host:NodeUnit`: a node that runs as a systemd unit on a host reached over SSH. Its ID is `host/unit`. */
import { basename } from "node:path";
import { checksumOf, configChecksum, mapAt, parseDuration, type NodeConfig, shellQuote } from "@quorumkit/schema";
import { nodeUnitInputs, nodeUnitOutputs } from "../../resources/host/inputs/nodes.ts";
import { unitName } from "../../plan/systemd-unit.ts";
import { waitForOwnRotations } from "../backup/password-rotation.ts";
import { Claims, isOwnedBy, createOwnerRecord, parseOwner } from "../core/ownership.ts";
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
import { formatConfigFile, parseConfig, toConfigParts } from "../node/config-file.ts";
import { completeNodeInputs, diffWithRuntime, listChangesWithEffects } from "../node/on-change.ts";
import { planReconcile, describeReconcilePlan, type ObservedNode, getOutdatedOutput } from "../node/reconcile-plan.ts";
import { followStartup, type ReadyResponse, reloadAndWait, runsConfig } from "../node/ready.ts";
import { locateRuntime } from "../process/programs.ts";
import { createHandler } from "../core/create-handler.ts";
import { createBundle, type Bundle } from "./bundle.ts";
import { getUnitPaths, renderUnitFile, type NodeUnitInputs, type UnitPaths } from "./inputs.ts";
import {
  fetchUnitReadiness,
  listSiblingFilePaths,
  hasFailed,
  installNode,
  readJournal,
  inspectUnit,
  removeUnit,
  writeRemoteFile,
  type RemoteState,
} from "./remote-node.ts";
import { runRemoteOrThrow } from "./ssh.ts";

/** Creates the handler for one provider run. */
export function nodeUnit(): Handler {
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
      await using bundle = await createBundle(locateRuntime(request.inputs.runtime));
      return diffWithRuntime(request, { runtimeChecksum: bundle.checksum });
    },

    async diffLive(_context, request) {
      const { inputs, old } = request;
      if (request.changes.some(({ kind }) => kind === "replace")) return {};
      const changes = listChangesWithEffects(request);
      await using bundle = await createBundle(locateRuntime(inputs.runtime));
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
      const base = readInputs(nodeUnitInputs.omit({ config: true, secretConfig: true }), { ...old, host });
      const paths = getUnitPaths(base, nodeId, toText(old["runtimeChecksum"]));
      const remote = await inspectUnit(base, paths);
      const config = parseConfig(remote.configText) ?? recorded;
      if (remote.unitText === undefined || config === undefined) return undefined;
      const inputs = readInputs(nodeUnitInputs, { ...base, ...toConfigParts(config) });
      const state = toState(inputs, config, paths, toText(old["runtimeChecksum"]), remote.unitText);
      // An import shares the unit with its current owner, as the import of a process does.
      const owner = recorded === undefined ? parseOwner(remote.ownerText)?.token : old["owner"];
      return { inputs, state: { ...state, owner, status: remote.active ? "running" : "stopped" } };
    },

    async update(context, inputs, old) {
      const state = await reconcileUnit(context, inputs, old);
      const config = getNodeConfig(inputs);
      const paths = getUnitPaths(inputs, config.node.id, toText(state["runtimeChecksum"]));
      const probe = () => fetchUnitReadiness(inputs, paths, config);
      await waitForOwnRotations(context, probe, inputs.startTimeout);
      return state;
    },

    async delete({ log }, _id, old) {
      const inputs = readInputs(nodeUnitInputs, old);
      const config = getComparableConfig(inputs);
      const paths = getUnitPaths(inputs, config.node.id, toText(old["runtimeChecksum"]));
      const remote = await inspectUnit(inputs, paths);
      if (!isOwnedBy(remote.ownerText, old["owner"])) {
        await log("info", `the node was not stopped: it now belongs to ${getOwnerUrn(remote)}`);
        return;
      }
      await removeUnit(inputs, paths, inputs.keepData ? undefined : config.storage.dataDir);
    },
  });
}

function getOwnerUrn({ ownerText }: RemoteState): string {
  return parseOwner(ownerText)?.urn ?? "another resource";
}

/** Rejects a node that another component of the program has claimed. */
function rejectDuplicateNode(claims: Claims, urn: string, news: Properties): CheckFailure[] {
  const { host } = news;
  if (typeof host !== "string" || !hasConfig(news)) return [];
  const reason = claims.claimOrExplain(`node ${getNodeConfig(news).node.id} on ${host}`, urn);
  return reason === undefined ? [] : [{ property: "host", reason }];
}

/** On a different host the node would start empty. */
function rejectHostChange(urn: string, olds: Properties | undefined, news: Properties): CheckFailure[] {
  const [before, after] = [olds?.["host"], news["host"]];
  const recorded = getRecordedConfig(olds);
  if (typeof before !== "string" || typeof after !== "string" || recorded === undefined) return [];
  if (before === after || olds?.["keepData"] === false) return [];
  const { dataDir } = recorded.storage;
  const reason =
    `host cannot change from ${before} to ${after} in place: the data of ${recorded.node.id} is in ${dataDir} on ${before}. ` +
    `Revert the change, or: 1. pulumi destroy (keeps the data); 2. copy ${dataDir} to ${after}; 3. pulumi up. ` +
    `If both names refer to the same host, or to start without data on ${after}, run pulumi up --replace ${shellQuote(urn)}`;
  return [{ property: "host", reason }];
}

async function observeAndPlan(inputs: NodeUnitInputs, old: Properties, bundle: Bundle) {
  const wanted = getNodeConfig(inputs);
  const paths = getUnitPaths(inputs, wanted.node.id, bundle.checksum);
  const remote = await inspectUnit(inputs, paths);
  const wantedUnit = renderUnitFile(inputs, wanted, paths, bundle.entry);
  const recorded = getRecordedConfig(old);
  const configOnDisk = parseConfig(remote.configText);
  const running = recorded ?? configOnDisk;
  const response =
    remote.active && running !== undefined ? await fetchUnitReadiness(inputs, paths, running) : undefined;
  const observed: ObservedNode = {
    process: remote.active ? "running" : "gone",
    configOnDisk,
    response: response?.nodeId === wanted.node.id ? response : undefined,
    // The unit names the runtime by its checksum, so a different unit file means a different runtime or different limits.
    runtime: remote.unitText === wantedUnit ? "current" : "outdated",
    // The files on the host prove nothing: an interrupted update may have written them without a reload.
    changedFiles: Object.keys(inputs.files ?? {}).filter((name) => inputs.files?.[name] !== mapAt(old, "files")[name]),
  };
  return { decision: planReconcile(recorded, observed, wanted), observed, paths, remote, wantedUnit, response };
}

async function reconcileUnit(
  { urn, log, signal }: Context,
  inputs: NodeUnitInputs,
  old: Properties,
): Promise<Properties> {
  await using bundle = await createBundle(locateRuntime(inputs.runtime));
  const wanted = getNodeConfig(inputs);
  const { decision, paths, remote, wantedUnit, response } = await observeAndPlan(inputs, old, bundle);
  const failures = remote.active && !hasConfig(old) ? rejectUnsafeAdoption(remote.configText, wanted) : [];
  if (failures.length > 0) throw new Error(failures.map(({ reason }) => reason).join("\n"));
  await installNode(inputs, paths, wanted, bundle);
  const write = (content: string) =>
    writeRemoteFile(inputs, paths.configFile, content, "0600", `${inputs.serviceUser}:${inputs.serviceUser}`);
  for (const path of listSiblingFilePaths(inputs, paths)) {
    const content = inputs.files?.[basename(path)] ?? "";
    await writeRemoteFile(inputs, path, content, "0400", `${inputs.serviceUser}:${inputs.serviceUser}`);
  }
  if (decision.steps.includes("write-config")) {
    await write(formatConfigFile(wanted));
  }
  try {
    if (decision.steps.includes("reload")) {
      const rejection = await reloadAndWait({
        sendReload: () =>
          runRemoteOrThrow(inputs, `reloading ${paths.unit}`, `systemctl reload ${shellQuote(paths.unit)}`),
        probe: () => fetchUnitReadiness(inputs, paths, wanted),
        before: response,
        wanted,
        signal,
      });
      if (rejection !== undefined) throw new Error(rejection);
    } else if (decision.steps.some((step) => step === "start" || step === "restart")) {
      await writeRemoteFile(inputs, paths.unitFile, wantedUnit, "0644", "root:root");
      await startUnit(inputs, paths, wanted, { log, signal });
    }
  } catch (error) {
    if (signal.aborted && remote.active) {
      const reason = `cancelled while node ${wanted.node.id} on ${inputs.host} was applying its new config`;
      throw new Error(`${reason}: the node continues, and the next pulumi up waits for it`, { cause: error });
    }
    if (remote.configText !== undefined && remote.unitText !== undefined) {
      await write(remote.configText);
      await writeRemoteFile(inputs, paths.unitFile, remote.unitText, "0644", "root:root");
      await runRemoteOrThrow(
        inputs,
        `restoring ${paths.unit}`,
        `systemctl daemon-reload\nsystemctl restart ${shellQuote(paths.unit)}`,
      );
      throw new Error(`${(error as Error).message}\nThe previous config and unit were restored and started.`, {
        cause: error,
      });
    }
    await removeUnit(inputs, paths, undefined);
    throw error;
  }
  const state = toState(inputs, wanted, paths, bundle.checksum, wantedUnit);
  const owner = toText(old["owner"]);
  if (owner !== "" && isOwnedBy(remote.ownerText, owner)) return { ...state, owner };
  // Claim last, so that the previous owner keeps the node if anything fails.
  const claim = createOwnerRecord(urn);
  await writeRemoteFile(inputs, paths.ownerFile, claim.text, "0600", "root:root");
  return { ...state, owner: claim.token };
}

async function startUnit(
  inputs: NodeUnitInputs,
  paths: UnitPaths,
  wanted: NodeConfig,
  { log, signal }: Pick<Context, "log" | "signal">,
): Promise<void> {
  const unit = shellQuote(paths.unit);
  await runRemoteOrThrow(
    inputs,
    `starting ${paths.unit}`,
    // Reset the failed state so that earlier starts do not count.
    `systemctl daemon-reload\nsystemctl enable ${unit} 2>&1\nsystemctl reset-failed ${unit} 2>/dev/null || true\nsystemctl restart ${unit}`,
  );
  const limit = parseDuration(inputs.startTimeout);
  const measure = followStartup((line) => void log("info", line));
  const unitState = { failed: false };
  const { seen: response } = await poll(
    async () => {
      unitState.failed = await hasFailed(inputs, paths.unit);
      return fetchUnitReadiness(inputs, paths, wanted);
    },
    (current) => unitState.failed || isReady(current, wanted),
    limit,
    signal,
    (current) => measure([current]),
  );
  if (isReady(response, wanted)) return;
  const reasons = response === undefined ? "it does not respond" : response.reasons.join("; ");
  const reason = unitState.failed
    ? "has failed"
    : `was not ready within ${limit / 1000} s of its last progress (target.single_node.start_timeout): ${reasons}`;
  throw new Error(
    `node ${wanted.node.id} on ${inputs.host} ${reason}\n` +
      `Last log lines:\n${await readJournal(inputs, paths.unit)}`,
  );
}

function isReady(response: ReadyResponse | undefined, wanted: NodeConfig): boolean {
  return runsConfig(response, wanted.node.id, configChecksum(wanted)) && response.ready;
}

function toState(
  inputs: NodeUnitInputs,
  config: NodeConfig,
  paths: UnitPaths,
  runtimeChecksum: string,
  unit: string,
): Properties {
  return {
    ...inputs,
    nodeId: config.node.id,
    unit: paths.unit,
    configFile: paths.configFile,
    status: "running",
    runtimeChecksum,
    unitChecksum: checksumOf(unit),
    configChecksum: configChecksum(config),
  };
}

function toText(value: unknown): string {
  return typeof value === "string" ? value : "";
}
