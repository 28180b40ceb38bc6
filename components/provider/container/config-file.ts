/** `quorumkit:host:NodeConfigFile`: a containerized node's config file and its sibling files, in a mounted directory. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { configChecksum, listChanges, nodeConfigSchema, strongestApply, type Change } from "@quorumkit/schema";
import { z } from "zod";
import { backupPasswordFile } from "../../plan/backups.ts";
import { configDirectory } from "../../resources/containers.ts";
import { makeAnother } from "../cluster/other-name.ts";
import type { CheckFailure, Context, Difference, Handler, Previews, Properties } from "../core/handler.ts";
import { readIfThere } from "../core/files.ts";
import { absolutePathInput, accountInput, kindOf } from "../core/inputs.ts";
import { claimDirectory, isClaimed, keepClaim, ownsDirectory } from "../core/ownership.ts";
import type { Engine } from "../docker/engine.ts";
import { componentOf, describeMoved, makerOf } from "../docker/moved-component.ts";
import { checkNode, configInputs, configOf, recordedConfig } from "../node/inputs.ts";
import {
  compareFiles,
  configText,
  filesInput,
  parseConfig,
  partsOf,
  recordedFiles,
  writeFiles,
} from "../node/config-file.ts";
import { describeChange } from "../node/decide.ts";
import { completeOnChange, listOnChange, withOnChange } from "../node/on-change.ts";
import { askReady, reloadAndWait } from "../node/ready.ts";
import { copiesInput, dropCopies, findRenewed, wereCopied, writeCopies } from "./copies.ts";
import { containerState, reloadContainer } from "./docker.ts";
import { dropFiles, ownerPlace, putFile, releaseMounted, type MountedDirectory } from "./mounted-files.ts";

/** Records when the node was created. A node that was removed from its cluster before that time may rejoin. */
const admissionFile = "admission";

const shape = z.object({
  /** The file's path on this host, which identifies the resource. */
  path: absolutePathInput,
  ...configInputs,
  /** Contents of the files next to the config (join token, certificates), by name. */
  files: filesInput(["node.yaml", admissionFile]),
  /** Host files that the node reads as copies, which are stored next to the directory. */
  copies: copiesInput,
  /** The container account that reads the files, if root writes them. */
  owner: accountInput.optional(),
  /** The container to signal for a reload. */
  container: z.string(),
  dockerHost: z.string(),
  /** The node's API address as seen from this host. */
  address: z.url(),
});

type Inputs = z.output<typeof shape>;

const { standard, byState, inputsOf, changesOf } = kindOf(shape, ["path"]);

/** Files whose contents are generated once per cluster and stored in its state. */
const drawnFiles = ["join-token", backupPasswordFile];

/** Creates the handler, with a check that a new config does not belong to an existing container. */
export function nodeConfigFileOn(engine: Pick<Engine, "containers">): Handler {
  return {
    ...nodeConfigFile,

    async check(context, olds, news) {
      const failures = checkNode({ shape, identity: "path" }, olds, news);
      const { path, container, dockerHost, files = {} } = shape.partial().safeParse(news).data ?? {};
      if (failures.length > 0 || context.recorded === true) return failures;
      if (path !== undefined && existsSync(processFile(path))) return [refuseProcess(path)];
      if (container === undefined || dockerHost === undefined) return [];
      const found = (await engine.containers(dockerHost)).find(({ name }) => name === container);
      const directory = found?.hostPaths?.[configDirectory];
      // The files were removed, so there is nothing to overwrite.
      if (found === undefined || directory === undefined || !existsSync(join(directory, "node.yaml"))) return [];
      const component = componentOf(context.urn, found.labels["quorumkit.service"]);
      const maker = await makerOf(found);
      if (maker === component && !context.unknowns?.has("files") && (await hasSecrets(directory, files))) return [];
      return [{ property: "", reason: describeMoved([container], component, maker) }];
    },
  };
}

/** Returns the config path of a node that runs as a process, next to the directories mounted into containers. */
function processFile(path: string): string {
  return join(dirname(dirname(path)), basename(path));
}

/** The port would be in use, and the data would stay with the process. */
function refuseProcess(path: string): CheckFailure {
  const reason =
    `the node is a process of this machine, with ${processFile(path)}: target.kind and target.single_node.run_on can't change in place (migrate), ` +
    `since a container starts without its data. ${makeAnother}. ` +
    "If there is no such process any more, remove the file";
  return { property: "path", reason };
}

/** Returns whether the directory's secrets match those to be written. They differ if the state was lost. */
async function hasSecrets(directory: string, files: Readonly<Record<string, string>>): Promise<boolean> {
  for (const name of drawnFiles) {
    const text = await readIfThere(join(directory, name));
    if (text !== undefined && text !== files[name]) return false;
  }
  return true;
}

const check: Previews["check"] = (_context, olds, news) =>
  Promise.resolve(checkNode({ shape, identity: "path" }, olds, news));

const complete: NonNullable<Previews["complete"]> = (context, olds, news) =>
  Promise.resolve(completeOnChange(context, olds, news, (change, hot) => `${change.apply}, ${effectOf(change, hot)}`));

export const nodeConfigFile: Handler = {
  ...standard,
  byState: { check, complete, diff: withOnChange(byState.diff) },
  secrets: ["secretConfig", "files"],
  outputs: ["configChecksum", "ownerToken"],

  check,
  complete,

  async diff({ urn }, _id, old, news): Promise<Difference> {
    const inputs = inputsOf(news);
    const wanted = configOf(inputs);
    const recorded = recordedConfig(old);
    const changes = [...changesOf(old, inputs), ...listOnChange(news)];
    const options = recorded === undefined ? [] : listChanges(nodeConfigSchema, recorded, wanted);
    const hot = isHot(options);
    const notes = options.map(
      (change) => `${change.path}: ${change.apply}, ${effectOf(change, hot)} (${describeChange(change)})`,
    );
    const filed = parseConfig(await readIfThere(inputs.path));
    const differing = Object.keys(await compareFiles(inputs.path, inputs.files ?? {}, recordedFiles(old))).sort();
    const effect = hot ? "reloaded without a restart" : "taken over by the new container";
    if (differing.length > 0) {
      notes.push(`${differing.join(", ")}: written beside the config, ${effect}`);
    }
    if (changes.length === 0 && (filed === undefined || configChecksum(filed) !== configChecksum(wanted))) {
      changes.push({ path: "configChecksum", kind: "update", input: false });
      notes.push("the config file was changed or removed: it will be written again");
    }
    if (changes.length === 0 && differing.length > 0) changes.push({ path: "files", kind: "update", input: false });
    const renewed = Object.keys(await findRenewed(placeOf(inputs)));
    notes.push(...renewed.map((name) => `${inputs.copies?.[name] ?? name}: is new, ${effect}`));
    if (changes.length === 0 && renewed.length > 0) changes.push({ path: "copies", kind: "update", input: false });
    if (changes.length === 0 && !(await isClaimed(ownerOf(inputs.path), urn, old["ownerToken"]))) {
      changes.push({ path: "ownerToken", kind: "update", input: false });
    }
    return { changes, notes };
  },

  async create({ urn }, news) {
    const inputs = inputsOf(news);
    const ownerToken = await claimDirectory(ownerOf(inputs.path), urn);
    const admission = `${JSON.stringify({ admitted_at: new Date().toISOString() })}\n`;
    await putFile(placeOf(inputs), admissionFile, admission);
    for (const [name, text] of Object.entries(inputs.files ?? {})) await putFile(placeOf(inputs), name, text);
    await writeCopies(placeOf(inputs), await findRenewed(placeOf(inputs)));
    await putConfig(inputs, configText(configOf(inputs)));
    return { id: inputs.path, state: { ...describe(inputs), ownerToken } };
  },

  async read(_context, id, old) {
    const text = await readIfThere(id);
    const config = parseConfig(text) ?? recordedConfig(old);
    if (text === undefined || config === undefined) return undefined;
    const inputs = inputsOf({ ...old, path: id, ...partsOf(config) });
    return { inputs, state: { ...describe(inputs), ownerToken: old["ownerToken"] } };
  },

  async update({ urn, signal }, _id, old, news) {
    const inputs = inputsOf(news);
    const state = await update(inputs, old, signal);
    return { ...state, ownerToken: await keepClaim(ownerOf(inputs.path), urn, old["ownerToken"]) };
  },

  async delete(_context, id, old) {
    // A newer resource may have adopted the files.
    if (!(await ownsDirectory(ownerOf(id), old["ownerToken"]))) return;
    await rm(id, { force: true });
    await dropFiles(dirname(id), [admissionFile, ...recordedFiles(old)]);
    await dropCopies(dirname(id));
    await releaseMounted(dirname(id));
  },
};

async function update(inputs: Inputs, old: Properties, signal: Context["signal"]): Promise<Properties> {
  const wanted = configOf(inputs);
  const before = await readIfThere(inputs.path);
  const running = await askReady(inputs.address, 5_000, signal);
  const found = await compareFiles(inputs.path, inputs.files ?? {}, recordedFiles(old));
  const renewed = await findRenewed(placeOf(inputs));
  await putFiles(inputs, Object.keys(found), inputs.files ?? {});
  await writeCopies(placeOf(inputs), renewed);
  await putConfig(inputs, configText(wanted));
  const filed = parseConfig(before);
  if (filed === undefined || running?.checksum !== configChecksum(filed)) return describe(inputs);
  // Anything but a hot change is applied by the replacement container.
  if (!isHot(listChanges(nodeConfigSchema, filed, wanted))) return describe(inputs);
  const isSame = configChecksum(filed) === configChecksum(wanted) && Object.keys(found).length === 0;
  if (isSame && !wereCopied(renewed)) return describe(inputs);
  if ((await containerState(inputs)) !== "running") return describe(inputs);
  const refusal = await reloadAndWait({
    tell: () => reloadContainer(inputs),
    ask: () => askReady(inputs.address, 2_000),
    before: running,
    wanted,
    signal,
  });
  if (refusal === undefined) return describe(inputs);
  await putFiles(inputs, Object.keys(found), found);
  await writeCopies(placeOf(inputs), renewed, "copy");
  if (before !== undefined) await putConfig(inputs, before);
  throw new Error(`${refusal}\nThe old files were put back.`);
}

/** Returns whether a running node can reload these changes. True for an empty list. */
function isHot(changes: readonly Change[]): boolean {
  return changes.length === 0 || strongestApply(changes) === "hot";
}

function effectOf({ apply }: Change, hot: boolean): string {
  if (hot) return "reloaded without a restart";
  return apply === "hot" ? "taken over by the new container" : "replaces the container";
}

/** Returns the path that records the owner of a config file. */
function ownerOf(path: string): string {
  return ownerPlace(dirname(path));
}

function placeOf({ path, owner, copies }: Inputs): MountedDirectory & Pick<Inputs, "copies"> {
  return { directory: dirname(path), owner, copies };
}

function putConfig(inputs: Inputs, text: string): Promise<void> {
  return putFile(placeOf(inputs), basename(inputs.path), text);
}

/** Writes the named files next to the config, and removes those without content. */
function putFiles(inputs: Inputs, names: readonly string[], contents: Readonly<Record<string, string | undefined>>) {
  return writeFiles(inputs.path, names, contents, (name, text) => putFile(placeOf(inputs), name, text));
}

function describe(inputs: Inputs): Properties {
  return { ...inputs, configChecksum: configChecksum(configOf(inputs)) };
}
