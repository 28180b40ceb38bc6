/** `quorumkit:host:NodeUnit`: a node that runs as a systemd unit on a host reached over SSH. Its ID is `host/unit`. */
import { basename } from "node:path";
import { checksumOf, configChecksum, parseDuration, type NodeConfig, shellQuote } from "@quorumkit/schema";
import { Claims, isOwnedBy, newOwner, parseOwner } from "../core/ownership.ts";
import type { CheckFailure, Context, Difference, Handler, Previews, Properties } from "../core/handler.ts";
import { kindOf, readInputs } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import { checkNode, configOf, hasConfig, recordedConfig, refuseTakeover } from "../node/inputs.ts";
import { configText, parseConfig, partsOf } from "../node/config-file.ts";
import { completeNode, listOnChange, withRuntime } from "../node/on-change.ts";
import { decide, explain, type Observation, outdatedOutput } from "../node/decide.ts";
import { type ReadyAnswer, reloadAndWait } from "../node/ready.ts";
import { locateRuntime } from "../process/programs.ts";
import { makeBundle, type Bundle } from "./bundle.ts";
import {
  nodeUnitInputs,
  nodeUnitOutputs,
  placesOf,
  targetOf,
  unitText,
  type NodeUnitInputs,
  type UnitPlaces,
} from "./inputs.ts";
import {
  askRemote,
  besides,
  hasFailed,
  install,
  journal,
  lookAt,
  removeUnit,
  writeRemote,
  type RemoteState,
} from "./remote-node.ts";
import { mustRun } from "./ssh.ts";

const { standard, byState, inputsOf, changesOf } = kindOf(nodeUnitInputs, ["host"]);

/** Creates the handler for one provider run. */
export function nodeUnit(): Handler {
  const claims = new Claims();
  const check: Previews["check"] = ({ urn }, olds, news) => {
    const failures = checkNode({ shape: nodeUnitInputs, identity: "host" }, olds, news);
    if (failures.length > 0) return Promise.resolve(failures);
    return Promise.resolve([...refuseTwin(claims, urn, news), ...refuseOtherHost(urn, olds, news)]);
  };
  return {
    ...standard,
    byState: { check, complete: completeNode, diff: withRuntime(byState.diff, runtimeOf) },
    secrets: ["secretConfig", "files"],
    outputs: nodeUnitOutputs,
    check,
    complete: completeNode,

    async diff(_context, _id, old, news): Promise<Difference> {
      const inputs = inputsOf(news);
      const changes = changesOf(old, inputs);
      if (changes.some(({ kind }) => kind === "replace")) return { changes, notes: [] };
      changes.push(...listOnChange(news));
      const bundle = await makeBundle(locateRuntime(inputs.runtime));
      try {
        const { decision, observed, remote } = await compare(inputs, old, bundle);
        const notes = explain(decision, observed);
        const owned = isOwnedBy(remote.ownerText, old["owner"]);
        if (!owned) notes.push(`the node was taken over by ${holderOf(remote)}: it will be taken back`);
        if (changes.length === 0 && (decision.steps.length > 0 || !owned)) {
          changes.push({ path: owned ? outdatedOutput(decision) : "owner", kind: "update", input: false });
        }
        return { changes, notes };
      } finally {
        await bundle.remove();
      }
    },

    foresee(_old, news) {
      const config = configOf(inputsOf(news));
      return { nodeId: config.node.id, configChecksum: configChecksum(config) };
    },

    async create(context, news) {
      const inputs = inputsOf(news);
      const state = await bringUp(context, inputs, {});
      return { id: `${inputs.host}/${String(state["unit"])}`, state };
    },

    async read(_context, id, old) {
      const recorded = recordedConfig(old);
      const [host = "", unit = ""] = id.split("/");
      const nodeId = /^quorumkit-(.*)\.service$/.exec(unit)?.[1];
      if (nodeId === undefined)
        throw new Error(`import id must be HOST/quorumkit-NODE.service, got ${JSON.stringify(id)}`);
      const base = readInputs(nodeUnitInputs.omit({ config: true, secretConfig: true }), { ...old, host });
      const places = placesOf(base, nodeId, text(old["runtimeChecksum"]));
      const remote = await lookAt(targetOf(base), places);
      const config = parseConfig(remote.configText) ?? recorded;
      if (remote.unitText === undefined || config === undefined) return undefined;
      const inputs = inputsOf({ ...base, ...partsOf(config) });
      const state = describe(inputs, config, places, text(old["runtimeChecksum"]), remote.unitText);
      // An import shares the unit with its current owner, as the import of a process does.
      const found = remote.ownerText === undefined ? undefined : parseOwner(remote.ownerText);
      const owner = recorded === undefined ? found?.token : old["owner"];
      return { inputs, state: { ...state, owner, status: remote.active ? "running" : "stopped" } };
    },

    update(context, _id, old, news) {
      return bringUp(context, inputsOf(news), old);
    },

    async delete({ log }, _id, old) {
      const inputs = inputsOf(old);
      const config = configOf(inputs);
      const places = placesOf(inputs, config.node.id, text(old["runtimeChecksum"]));
      const remote = await lookAt(targetOf(inputs), places);
      if (!isOwnedBy(remote.ownerText, old["owner"])) {
        await log("info", `the node is left alone: it belongs to ${holderOf(remote)} now`);
        return;
      }
      await removeUnit(inputs, places, targetOf(inputs), inputs.keepData ? undefined : config.storage.dataDir);
    },
  };
}

/** Returns the checksum of the runtime that the node would be started from. */
async function runtimeOf(news: Properties) {
  const { checksum, remove } = await makeBundle(locateRuntime(inputsOf(news).runtime));
  await remove();
  return { runtimeChecksum: checksum };
}

function holderOf({ ownerText }: RemoteState): string {
  return (ownerText === undefined ? undefined : parseOwner(ownerText)?.urn) ?? "another resource";
}

/** Rejects a node that another component of the program has claimed. */
function refuseTwin(claims: Claims, urn: string, news: Properties): CheckFailure[] {
  const { host } = news;
  if (typeof host !== "string" || !hasConfig(news)) return [];
  const reason = claims.refuse(`node ${configOf(news).node.id} of ${host}`, urn);
  return reason === undefined ? [] : [{ property: "host", reason }];
}

/** On a different host the node would start empty. */
function refuseOtherHost(urn: string, olds: Properties | undefined, news: Properties): CheckFailure[] {
  const [before, after] = [olds?.["host"], news["host"]];
  const recorded = recordedConfig(olds);
  if (typeof before !== "string" || typeof after !== "string" || recorded === undefined) return [];
  if (before === after || olds?.["keepData"] === false) return [];
  const { dataDir } = recorded.storage;
  const reason =
    `host can't change from ${before} to ${after} in place: the data of ${recorded.node.id} are in ${dataDir} of ${before}. ` +
    `Set it back, or: 1. pulumi destroy (keeps the data); 2. copy ${dataDir} to ${after}; 3. pulumi up. ` +
    `If both are names of one machine, or to start empty on ${after}: pulumi up --replace ${shellQuote(urn)}`;
  return [{ property: "host", reason }];
}

async function compare(inputs: NodeUnitInputs, old: Properties, bundle: Bundle) {
  const wanted = configOf(inputs);
  const places = placesOf(inputs, wanted.node.id, bundle.checksum);
  const target = targetOf(inputs);
  const remote = await lookAt(target, places);
  const wantedUnit = unitText(inputs, wanted, places, bundle.entry);
  const recorded = recordedConfig(old);
  const filed = parseConfig(remote.configText);
  const running = recorded ?? filed;
  const answer = remote.active && running !== undefined ? await askRemote(target, places, running) : undefined;
  const observed: Observation = {
    process: remote.active ? "running" : "gone",
    filed,
    answer: answer?.nodeId === wanted.node.id ? answer : undefined,
    // The unit names the runtime by its checksum, so a different unit file means a different runtime or different limits.
    runtime: remote.unitText === wantedUnit ? "current" : "outdated",
  };
  return { decision: decide(recorded, observed, wanted), observed, places, remote, wantedUnit, answer };
}

async function bringUp({ urn, signal }: Context, inputs: NodeUnitInputs, old: Properties): Promise<Properties> {
  const bundle = await makeBundle(locateRuntime(inputs.runtime));
  try {
    const wanted = configOf(inputs);
    const target = targetOf(inputs);
    const { decision, places, remote, wantedUnit, answer } = await compare(inputs, old, bundle);
    const taken = remote.active && recordedConfig(old) === undefined ? parseConfig(remote.configText) : undefined;
    const failures = taken === undefined ? [] : refuseTakeover(taken, wanted);
    if (failures.length > 0) throw new Error(failures.map(({ reason }) => reason).join("\n"));
    await install(inputs, target, places, wanted, bundle);
    const write = (content: string) =>
      writeRemote(target, places.configFile, content, "0600", `${inputs.serviceUser}:${inputs.serviceUser}`);
    for (const path of besides(inputs, places)) {
      const content = inputs.files?.[basename(path)] ?? "";
      await writeRemote(target, path, content, "0400", `${inputs.serviceUser}:${inputs.serviceUser}`);
    }
    if (decision.steps.includes("write-config")) {
      await write(configText(wanted));
    }
    try {
      if (decision.steps.includes("reload")) {
        const refusal = await reloadAndWait({
          tell: () => mustRun(target, `reloading ${places.unit}`, `systemctl reload ${shellQuote(places.unit)}`),
          ask: () => askRemote(target, places, wanted),
          before: answer,
          wanted,
          signal,
        });
        if (refusal !== undefined) throw new Error(refusal);
      } else if (decision.steps.some((step) => step === "start" || step === "restart")) {
        await writeRemote(target, places.unitFile, wantedUnit, "0644", "root:root");
        await startUnit(inputs, places, wanted, signal);
      }
    } catch (error) {
      if (signal.aborted && remote.active) {
        const what = `cancelled while node ${wanted.node.id} on ${inputs.host} took its new config over`;
        throw new Error(`${what}: it goes on, and pulumi up waits for it`, { cause: error });
      }
      if (remote.configText !== undefined && remote.unitText !== undefined) {
        await write(remote.configText);
        await writeRemote(target, places.unitFile, remote.unitText, "0644", "root:root");
        await mustRun(
          target,
          `restoring ${places.unit}`,
          `systemctl daemon-reload\nsystemctl restart ${shellQuote(places.unit)}`,
        );
        throw new Error(`${(error as Error).message}\nThe old config and unit were put back and started.`, {
          cause: error,
        });
      }
      await removeUnit(inputs, places, target, undefined);
      throw error;
    }
    const state = describe(inputs, wanted, places, bundle.checksum, wantedUnit);
    const owner = text(old["owner"]);
    if (owner !== "" && isOwnedBy(remote.ownerText, owner)) return { ...state, owner };
    // Claim last, so that the previous owner keeps the node if anything fails.
    const claim = newOwner(urn);
    await writeRemote(target, places.ownerFile, claim.text, "0600", "root:root");
    return { ...state, owner: claim.token };
  } finally {
    await bundle.remove();
  }
}

async function startUnit(
  inputs: NodeUnitInputs,
  places: UnitPlaces,
  wanted: NodeConfig,
  signal: AbortSignal,
): Promise<void> {
  const target = targetOf(inputs);
  const unit = shellQuote(places.unit);
  await mustRun(
    target,
    `starting ${places.unit}`,
    // Reset the failed state so that earlier starts do not count.
    `systemctl daemon-reload\nsystemctl enable ${unit} 2>&1\nsystemctl reset-failed ${unit} 2>/dev/null || true\nsystemctl restart ${unit}`,
  );
  const limit = parseDuration(inputs.startTimeout);
  const unitState = { failed: false };
  const { seen: answer } = await poll(
    async () => {
      unitState.failed = await hasFailed(target, places.unit);
      return askRemote(target, places, wanted);
    },
    (current) => unitState.failed || isReady(current, wanted),
    limit,
    signal,
  );
  if (isReady(answer, wanted)) return;
  const reasons = answer === undefined ? "it does not answer" : answer.reasons.join("; ");
  const what = unitState.failed
    ? "has failed"
    : `was not ready within ${limit / 1000} s (target.single_node.start_timeout): ${reasons}`;
  throw new Error(
    `node ${wanted.node.id} on ${inputs.host} ${what}\n` + `The last it said:\n${await journal(target, places.unit)}`,
  );
}

function isReady(answer: ReadyAnswer | undefined, wanted: NodeConfig): boolean {
  return answer?.ready === true && answer.nodeId === wanted.node.id && answer.checksum === configChecksum(wanted);
}

function describe(
  inputs: NodeUnitInputs,
  config: NodeConfig,
  places: UnitPlaces,
  runtimeChecksum: string,
  unit: string,
): Properties {
  return {
    ...inputs,
    nodeId: config.node.id,
    unit: places.unit,
    configFile: places.configFile,
    status: "running",
    runtimeChecksum,
    unitChecksum: checksumOf(unit),
    configChecksum: configChecksum(config),
  };
}

function text(value: unknown): string {
  return typeof value === "string" ? value : "";
}
