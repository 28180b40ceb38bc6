/** `quorumkit:host:NodeConfigFile`: a containerized node's config file and its sibling files, in a mounted directory. */
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { configChecksum, listChanges, nodeConfigSchema, strongestApply, type Change } from "@quorumkit/schema";
import * as z from "zod";
import { backupPasswordFile } from "../../plan/backups.ts";
import { configDirectory } from "../../resources/containers.ts";
import { admissionFile, nodeConfigFileInputs } from "../../resources/host/inputs/nodes.ts";
import { migrationHint } from "../cluster/cluster-rename.ts";
import { inspectNode } from "../cluster/drivers.ts";
import { listCurrentNodes } from "../cluster/recorded-nodes.ts";
import { requireSafeRestart } from "../cluster/safe-restart.ts";
import { electionMs } from "../cluster/safe-stop.ts";
import type { CheckFailure, Context, Handler, Properties } from "../core/handler.ts";
import { readIfExists } from "../core/files.ts";
import { readInputs } from "../core/inputs.ts";
import { ensureClaim } from "../core/ownership.ts";
import { checkNode, getComparableConfig, getNodeConfig, getRecordedConfig } from "../node/inputs.ts";
import {
  compareFiles,
  createAdmission,
  formatConfigFile,
  parseConfig,
  toConfigParts,
  getRecordedFileNames,
} from "../node/config-file.ts";
import { describeChange } from "../node/reconcile-plan.ts";
import { completeOnChange, listChangesWithEffects } from "../node/on-change.ts";
import { fetchReadiness, isRemoved, reloadAndWait } from "../node/ready.ts";
import { createHandler, type ResourceDefinition } from "../core/create-handler.ts";
import type { Engine } from "./engine.ts";
import { getComponentUrn, describeMovedComponent, findCreatorComponent } from "./moved-component.ts";
import { containerState, reloadContainer, restartContainer } from "./docker-cli.ts";
import { getOwnerDirectory, writeMountedFile } from "./mounted-files.ts";
import {
  createDirectory,
  deleteDirectory,
  diffCopiesAndOwner,
  type ManagedDirectory,
  updateDirectory,
} from "./managed-directory.ts";

type Inputs = z.output<typeof nodeConfigFileInputs>;

/** Files whose contents are generated once per cluster and stored in its state. */
const generatedFiles = ["join-token", backupPasswordFile];

/** Creates the handler, with a check that a new config does not belong to an existing container. */
export function createNodeConfigFileHandler(engine: Pick<Engine, "containers">): Handler {
  return createHandler(nodeConfigFileInputs, {
    ...definition,
    async checkLive(context, _olds, news) {
      if (context.recorded === true) return [];
      const { path, container, dockerHost, files = {} } = nodeConfigFileInputs.partial().parse(news);
      if (path !== undefined && existsSync(getProcessConfigPath(path))) return [rejectProcessNode(path)];
      if (container === undefined || dockerHost === undefined) return [];
      const found = (await engine.containers(dockerHost)).find(({ name }) => name === container);
      const directory = found?.hostPaths?.[configDirectory];
      // The files were removed, so there is nothing to overwrite.
      if (found === undefined || directory === undefined || !existsSync(join(directory, "node.yaml"))) return [];
      const component = getComponentUrn(context.urn, found.labels["quorumkit.service"]);
      const creator = await findCreatorComponent(found);
      if (creator === component && !context.unknowns?.has("files") && (await hasSameSecrets(directory, files)))
        return [];
      return [{ property: "", reason: describeMovedComponent([container], component, creator) }];
    },
  });
}

/** Returns the config path of a node that runs as a process, next to the directories mounted into containers. */
function getProcessConfigPath(path: string): string {
  return join(dirname(dirname(path)), basename(path));
}

/** The port would be in use, and the data would stay with the process. */
function rejectProcessNode(path: string): CheckFailure {
  const reason =
    `the node runs as a process on this host (${getProcessConfigPath(path)}): target.kind and target.single_node.run_on cannot change in place (migrate), ` +
    `because the container would start without the node's data. ${migrationHint}. ` +
    "If the process no longer exists, delete that file";
  return { property: "path", reason };
}

/** Returns whether the directory's secrets match those to be written. They differ if the state was lost. */
async function hasSameSecrets(directory: string, files: Readonly<Record<string, string>>): Promise<boolean> {
  for (const name of generatedFiles) {
    const text = await readIfExists(join(directory, name));
    if (text !== undefined && text !== files[name]) return false;
  }
  return true;
}

const definition: ResourceDefinition<Inputs> = {
  replacing: ["path"],
  secrets: ["secretConfig", "files", "rolls"],
  outputs: ["configChecksum", "ownerToken"],
  getId: ({ path }) => path,
  check: (_context, olds, news) => checkNode({ shape: nodeConfigFileInputs, identity: "path" }, olds, news),
  completeInputs: (context, olds, news) =>
    completeOnChange(context, olds, news, (change, hot) => `${change.apply}, ${describeEffect(change, hot)}`),
  diff: (_context, request) => ({ changes: listChangesWithEffects(request) }),

  async diffLive({ urn }, request) {
    const { inputs, old } = request;
    const desired = getNodeConfig(inputs);
    const recorded = getRecordedConfig(old);
    const changes = listChangesWithEffects(request);
    const options = recorded === undefined ? [] : listChanges(nodeConfigSchema, recorded, desired);
    const hot = isHot(options);
    const notes = options.map(
      (change) => `${change.path}: ${change.apply}, ${describeEffect(change, hot)} (${describeChange(change)})`,
    );
    const onDisk = parseConfig(await readIfExists(inputs.path));
    const managed = toManagedDirectory(inputs);
    const differing = Object.keys(
      await compareFiles(managed.directory, managed.files, getRecordedFileNames(old)),
    ).sort();
    const effect = hot ? "reloaded without a restart" : "applied by the new container";
    if (differing.length > 0) {
      notes.push(`${differing.join(", ")}: written next to the config file, ${effect}`);
    }
    if (changes.length === 0 && (onDisk === undefined || configChecksum(onDisk) !== configChecksum(desired))) {
      changes.push({ path: "configChecksum", kind: "update", input: false });
      notes.push("the config file was changed or deleted: it will be rewritten");
    }
    const rest = await diffCopiesAndOwner(urn, managed, old, effect);
    const drift = differing.length > 0 ? "files" : (rest.drift ?? (await findContainerDrift(inputs)));
    return { changes, notes: [...notes, ...rest.notes], drift };
  },

  async create({ urn }, inputs) {
    const files = { ...createAdmission(), ...inputs.files };
    const ownerToken = await createDirectory(urn, toManagedDirectory({ ...inputs, files }));
    await writeConfig(inputs, formatConfigFile(getNodeConfig(inputs)));
    return toState(inputs, ownerToken);
  },

  async read(_context, id, old) {
    const text = await readIfExists(id);
    const config = parseConfig(text) ?? getRecordedConfig(old);
    if (text === undefined || config === undefined) return undefined;
    const inputs = readInputs(nodeConfigFileInputs, { ...old, path: id, ...toConfigParts(config) });
    return { inputs, state: toState(inputs, old["ownerToken"]) };
  },

  async update(context, inputs, old) {
    const { urn, signal } = context;
    await prepareContainer(inputs, old, context);
    await writeAndReload(inputs, old, signal);
    return toState(inputs, await ensureClaim(getOwnerDirectory(dirname(inputs.path)), urn, old["ownerToken"]));
  },

  delete: (_context, id, old) =>
    deleteDirectory(dirname(id), [basename(id), admissionFile, ...getRecordedFileNames(old)], old),
};

/** Whether the node's turn in a rollout must run although its files are current, as after an interrupted update. */
async function findContainerDrift(inputs: Inputs): Promise<"rolls" | undefined> {
  if (inputs.rolls === undefined) return undefined;
  const [running, response] = await Promise.all([inspectNode(inputs), fetchReadiness(inputs.address, 2_000)]);
  return running !== undefined && (running.rolls !== inputs.rolls || isRemoved(response)) ? "rolls" : undefined;
}

/** Docker's provider replaces the container right after this resource, so this is the place to hold it back. */
async function prepareContainer(inputs: Inputs, old: Properties, context: Context): Promise<void> {
  const running = inputs.rolls === undefined ? undefined : await inspectNode(inputs);
  if (running === undefined) return;
  const wanted = getNodeConfig(inputs);
  const { nodes } = listCurrentNodes(
    inputs.members ?? [],
    nodeConfigFileInputs.shape.members.parse(old["members"]) ?? [],
  );
  const response = await fetchReadiness(typeof old["address"] === "string" ? old["address"] : inputs.address, 5_000);
  if (isRemoved(response)) {
    for (const [name, text] of Object.entries(createAdmission()))
      await writeMountedFile(toManagedDirectory(inputs), name, text);
    await restartContainer(inputs);
  } else if (running.rolls !== inputs.rolls) {
    const restart = { wanted, running: getRecordedConfig(old), inputs, old, nodes, wasReady: response?.ready === true };
    await requireSafeRestart(restart, { ...context, timeoutMs: 6 * electionMs });
  }
}

async function writeAndReload(inputs: Inputs, old: Properties, signal: AbortSignal): Promise<void> {
  const desired = getNodeConfig(inputs);
  const before = await readIfExists(inputs.path);
  const running = await fetchReadiness(inputs.address, 5_000, signal);
  const { needsReload, rollBack } = await updateDirectory(toManagedDirectory(inputs), getRecordedFileNames(old));
  await writeConfig(inputs, formatConfigFile(desired));
  const onDisk = parseConfig(before);
  if (onDisk === undefined || running?.checksum !== configChecksum(onDisk)) return;
  // Anything but a hot change is applied by the replacement container.
  if (!isHot(listChanges(nodeConfigSchema, onDisk, desired))) return;
  if (configChecksum(onDisk) === configChecksum(desired) && !needsReload) return;
  if ((await containerState(inputs)) !== "running") return;
  const rejection = await reloadAndWait({
    sendReload: () => reloadContainer(inputs),
    probe: () => fetchReadiness(inputs.address, 2_000),
    before: running,
    wanted: desired,
    signal,
  });
  if (rejection === undefined) return;
  await rollBack();
  if (before !== undefined) await writeConfig(inputs, before);
  throw new Error(`${rejection}\nThe previous files were restored.`);
}

/** Returns whether a running node can reload these changes. True for an empty list. */
function isHot(changes: readonly Change[]): boolean {
  return changes.length === 0 || strongestApply(changes) === "hot";
}

function describeEffect({ apply }: Change, hot: boolean): string {
  if (hot) return "reloaded without a restart";
  return apply === "hot" ? "applied by the new container" : "replaces the container";
}

function toManagedDirectory({ path, owner, copies, files = {} }: Inputs): ManagedDirectory {
  return { directory: dirname(path), owner, copies, files };
}

function writeConfig(inputs: Inputs, text: string): Promise<void> {
  return writeMountedFile(toManagedDirectory(inputs), basename(inputs.path), text);
}

function toState(inputs: Inputs, ownerToken: unknown): Properties {
  return { ...inputs, configChecksum: configChecksum(getComparableConfig(inputs)), ownerToken };
}
