/** `quorumkit:host:NodeConfigFile`: a containerized node's config file and its sibling files, in a mounted directory. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { configChecksum, listChanges, nodeConfigSchema, strongestApply, type Change } from "@quorumkit/schema";
import { z } from "zod";
import { backupPasswordFile } from "../../plan/backups.ts";
import { configDirectory } from "../../resources/containers.ts";
import { admissionFile, nodeConfigFileInputs } from "../../resources/host/inputs/nodes.ts";
import { migrationHint } from "../cluster/cluster-rename.ts";
import type { CheckFailure, Context, DiffResult, Handler, PreviewHandler, Properties } from "../core/handler.ts";
import { readIfExists } from "../core/files.ts";
import { createHandlerBase } from "../core/inputs.ts";
import { claimDirectory, isClaimed, ensureClaim, ownsDirectory } from "../core/ownership.ts";
import { checkNode, getComparableConfig, getNodeConfig, getRecordedConfig } from "../node/inputs.ts";
import {
  compareFiles,
  formatConfigFile,
  parseConfig,
  toConfigParts,
  getRecordedFileNames,
  writeFiles,
} from "../node/config-file.ts";
import { describeChange } from "../node/reconcile-plan.ts";
import { completeOnChange, listOnChange, withOnChange } from "../node/on-change.ts";
import { fetchReadiness, reloadAndWait } from "../node/ready.ts";
import type { Engine } from "./engine.ts";
import { getComponentUrn, describeMovedComponent, findCreatorComponent } from "./moved-component.ts";
import { removeCopies, findChangedFiles, hadPreviousCopy, writeCopies } from "./file-copies.ts";
import { containerState, reloadContainer } from "./docker-cli.ts";
import {
  removeMountedFiles,
  getOwnerDirectory,
  writeMountedFile,
  releaseMountedDirectory,
  type MountedDirectory,
} from "./mounted-files.ts";

type Inputs = z.output<typeof nodeConfigFileInputs>;

const { standard, byState, parseInputs, diffInputs } = createHandlerBase(nodeConfigFileInputs, ["path"]);

/** Files whose contents are generated once per cluster and stored in its state. */
const generatedFiles = ["join-token", backupPasswordFile];

/** Creates the handler, with a check that a new config does not belong to an existing container. */
export function createNodeConfigFileHandler(engine: Pick<Engine, "containers">): Handler {
  return {
    ...nodeConfigFile,

    async check(context, olds, news) {
      const failures = checkNode({ shape: nodeConfigFileInputs, identity: "path" }, olds, news);
      const { path, container, dockerHost, files = {} } = nodeConfigFileInputs.partial().safeParse(news).data ?? {};
      if (failures.length > 0 || context.recorded === true) return failures;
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
  };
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

const check: PreviewHandler["check"] = (_context, olds, news) =>
  Promise.resolve(checkNode({ shape: nodeConfigFileInputs, identity: "path" }, olds, news));

const complete: NonNullable<PreviewHandler["completeInputs"]> = (context, olds, news) =>
  completeOnChange(context, olds, news, (change, hot) => `${change.apply}, ${describeEffect(change, hot)}`);

export const nodeConfigFile: Handler = {
  ...standard,
  byState: { check, completeInputs: complete, diff: withOnChange(byState.diff) },
  secrets: ["secretConfig", "files"],
  outputs: ["configChecksum", "ownerToken"],

  check,
  completeInputs: complete,

  async diff({ urn }, _id, old, news): Promise<DiffResult> {
    const inputs = parseInputs(news);
    const desired = getNodeConfig(inputs);
    const recorded = getRecordedConfig(old);
    const changes = [...diffInputs(old, inputs), ...listOnChange(news)];
    const options = recorded === undefined ? [] : listChanges(nodeConfigSchema, recorded, desired);
    const hot = isHot(options);
    const notes = options.map(
      (change) => `${change.path}: ${change.apply}, ${describeEffect(change, hot)} (${describeChange(change)})`,
    );
    const onDisk = parseConfig(await readIfExists(inputs.path));
    const differing = Object.keys(
      await compareFiles(inputs.path, inputs.files ?? {}, getRecordedFileNames(old)),
    ).sort();
    const effect = hot ? "reloaded without a restart" : "applied by the new container";
    if (differing.length > 0) {
      notes.push(`${differing.join(", ")}: written next to the config file, ${effect}`);
    }
    if (changes.length === 0 && (onDisk === undefined || configChecksum(onDisk) !== configChecksum(desired))) {
      changes.push({ path: "configChecksum", kind: "update", input: false });
      notes.push("the config file was changed or deleted: it will be rewritten");
    }
    if (changes.length === 0 && differing.length > 0) changes.push({ path: "files", kind: "update", input: false });
    const renewed = Object.keys(await findChangedFiles(getMountedDirectory(inputs)));
    notes.push(...renewed.map((name) => `${inputs.copies?.[name] ?? name}: has changed, ${effect}`));
    if (changes.length === 0 && renewed.length > 0) changes.push({ path: "copies", kind: "update", input: false });
    if (changes.length === 0 && !(await isClaimed(getOwnerPath(inputs.path), urn, old["ownerToken"]))) {
      changes.push({ path: "ownerToken", kind: "update", input: false });
    }
    return { changes, notes };
  },

  async create({ urn }, news) {
    const inputs = parseInputs(news);
    const ownerToken = await claimDirectory(getOwnerPath(inputs.path), urn);
    const admission = `${JSON.stringify({ admitted_at: new Date().toISOString() })}\n`;
    await writeMountedFile(getMountedDirectory(inputs), admissionFile, admission);
    for (const [name, text] of Object.entries(inputs.files ?? {}))
      await writeMountedFile(getMountedDirectory(inputs), name, text);
    await writeCopies(getMountedDirectory(inputs), await findChangedFiles(getMountedDirectory(inputs)));
    await writeConfig(inputs, formatConfigFile(getNodeConfig(inputs)));
    return { id: inputs.path, state: { ...toState(inputs), ownerToken } };
  },

  async read(_context, id, old) {
    const text = await readIfExists(id);
    const config = parseConfig(text) ?? getRecordedConfig(old);
    if (text === undefined || config === undefined) return undefined;
    const inputs = parseInputs({ ...old, path: id, ...toConfigParts(config) });
    return { inputs, state: { ...toState(inputs), ownerToken: old["ownerToken"] } };
  },

  async update({ urn, signal }, _id, old, news) {
    const inputs = parseInputs(news);
    const state = await update(inputs, old, signal);
    return { ...state, ownerToken: await ensureClaim(getOwnerPath(inputs.path), urn, old["ownerToken"]) };
  },

  async delete(_context, id, old) {
    // A newer resource may have adopted the files.
    if (!(await ownsDirectory(getOwnerPath(id), old["ownerToken"]))) return;
    await rm(id, { force: true });
    await removeMountedFiles(dirname(id), [admissionFile, ...getRecordedFileNames(old)]);
    await removeCopies(dirname(id));
    await releaseMountedDirectory(dirname(id));
  },
};

async function update(inputs: Inputs, old: Properties, signal: Context["signal"]): Promise<Properties> {
  const desired = getNodeConfig(inputs);
  const before = await readIfExists(inputs.path);
  const running = await fetchReadiness(inputs.address, 5_000, signal);
  const found = await compareFiles(inputs.path, inputs.files ?? {}, getRecordedFileNames(old));
  const renewed = await findChangedFiles(getMountedDirectory(inputs));
  await writeSiblingFiles(inputs, Object.keys(found), inputs.files ?? {});
  await writeCopies(getMountedDirectory(inputs), renewed);
  await writeConfig(inputs, formatConfigFile(desired));
  const onDisk = parseConfig(before);
  if (onDisk === undefined || running?.checksum !== configChecksum(onDisk)) return toState(inputs);
  // Anything but a hot change is applied by the replacement container.
  if (!isHot(listChanges(nodeConfigSchema, onDisk, desired))) return toState(inputs);
  const isSame = configChecksum(onDisk) === configChecksum(desired) && Object.keys(found).length === 0;
  if (isSame && !hadPreviousCopy(renewed)) return toState(inputs);
  if ((await containerState(inputs)) !== "running") return toState(inputs);
  const rejection = await reloadAndWait({
    sendReload: () => reloadContainer(inputs),
    probe: () => fetchReadiness(inputs.address, 2_000),
    before: running,
    wanted: desired,
    signal,
  });
  if (rejection === undefined) return toState(inputs);
  await writeSiblingFiles(inputs, Object.keys(found), found);
  await writeCopies(getMountedDirectory(inputs), renewed, "copy");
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

function getOwnerPath(path: string): string {
  return getOwnerDirectory(dirname(path));
}

function getMountedDirectory({ path, owner, copies }: Inputs): MountedDirectory & Pick<Inputs, "copies"> {
  return { directory: dirname(path), owner, copies };
}

function writeConfig(inputs: Inputs, text: string): Promise<void> {
  return writeMountedFile(getMountedDirectory(inputs), basename(inputs.path), text);
}

/** Writes the named files next to the config, and removes those without content. */
function writeSiblingFiles(
  inputs: Inputs,
  names: readonly string[],
  contents: Readonly<Record<string, string | undefined>>,
) {
  return writeFiles(inputs.path, names, contents, (name, text) =>
    writeMountedFile(getMountedDirectory(inputs), name, text),
  );
}

function toState(inputs: Inputs): Properties {
  return { ...inputs, configChecksum: configChecksum(getComparableConfig(inputs)) };
}
