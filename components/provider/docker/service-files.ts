/** `quorumkit:docker:ServiceFiles`: a container's files, in a mounted directory. */
import { createHmac, randomBytes } from "node:crypto";
import { join } from "node:path";
import { canonicalJson } from "@quorumkit/schema";
import { z } from "zod";
import { serviceFilesInputs } from "../../resources/host/inputs/docker.ts";
import type { DiffResult, Handler, Properties } from "../core/handler.ts";
import { claimDirectory, isClaimed, ensureClaim, ownsDirectory } from "../core/ownership.ts";
import { readIfExists } from "../core/files.ts";
import { checkInputs, createHandlerBase } from "../core/inputs.ts";
import { removeCopies, findChangedFiles, hadPreviousCopy, writeCopies } from "./file-copies.ts";
import { removeMountedFiles, getOwnerDirectory, writeMountedFile, releaseMountedDirectory } from "./mounted-files.ts";
import { containerState, reloadContainer, type ContainerRef } from "./docker-cli.ts";

type Inputs = z.output<typeof serviceFilesInputs>;

/** The container operations. Tests replace them. */
interface ContainerReloader {
  state: (ref: ContainerRef) => Promise<"running" | "stopped" | undefined>;
  reload: (ref: ContainerRef) => Promise<void>;
}

export const containers: ContainerReloader = { state: containerState, reload: reloadContainer };

/** Only the container's account needs the files, and only for reading. */
const fileMode = 0o400;

const { standard, byState, parseInputs, diffInputs } = createHandlerBase(serviceFilesInputs, ["directory"]);

export function serviceFiles(reloader: ContainerReloader): Handler {
  return {
    ...standard,
    byState,
    secrets: ["secretFiles", "salt"],
    outputs: ["checksum", "salt", "ownerToken"],

    check(_context, _olds, news) {
      const failures = checkInputs(serviceFilesInputs, news);
      if (failures.length > 0) return Promise.resolve(failures);
      const { files, secretFiles } = serviceFilesInputs.partial().parse(news);
      const duplicates = Object.keys(files ?? {}).filter((name) => secretFiles !== undefined && name in secretFiles);
      return Promise.resolve(
        duplicates.map((name) => ({ property: "secretFiles", reason: `${name} is in both files and secretFiles` })),
      );
    },

    async diff({ urn }, _id, old, news): Promise<DiffResult> {
      const inputs = parseInputs(news);
      const changes = diffInputs(old, inputs);
      const [before, desired] = [getRecordedContents(old), getFileContents(inputs)];
      const changed = listDifferingFiles(before, desired);
      const effect = describeEffect(inputs);
      const notes = changed.map((name) => `${name}: ${describeFileChange(before[name], desired[name])}, ${effect}`);
      if (inputs.directory !== old["directory"]) return { changes, notes };
      const found = await readFiles(inputs.directory, Object.keys(desired));
      const drifted = listDifferingFiles(found, desired).filter((name) => !changed.includes(name));
      for (const name of drifted) {
        const what = found[name] === undefined ? "removed" : "changed";
        notes.push(`${name}: was ${what} outside Pulumi and will be rewritten`);
      }
      if (changes.length === 0 && drifted.length > 0) changes.push({ path: "files", kind: "update", input: false });
      const renewed = Object.keys(await findChangedFiles(inputs));
      notes.push(...renewed.map((name) => `${inputs.copies?.[name] ?? name}: has changed, ${effect}`));
      if (changes.length === 0 && renewed.length > 0) changes.push({ path: "copies", kind: "update", input: false });
      if (changes.length === 0 && !(await isClaimed(getOwnerDirectory(inputs.directory), urn, old["ownerToken"]))) {
        changes.push({ path: "ownerToken", kind: "update", input: false });
      }
      return { changes, notes };
    },

    predictOutputs(old, news) {
      const parsed = serviceFilesInputs.safeParse(news);
      const salt = old["salt"];
      return parsed.success && typeof salt === "string" ? { salt, checksum: computeChecksum(salt, parsed.data) } : {};
    },

    async create({ urn }, news) {
      const inputs = parseInputs(news);
      const ownerToken = await claimDirectory(getOwnerDirectory(inputs.directory), urn);
      const desired = getFileContents(inputs);
      for (const [name, text] of Object.entries(desired)) await writeMountedFile(inputs, name, text, fileMode);
      await writeCopies(inputs, await findChangedFiles(inputs));
      return { id: inputs.directory, state: toState(inputs, { ownerToken }) };
    },

    async read(_context, id, old) {
      const parsed = serviceFilesInputs.safeParse(old);
      if (!parsed.success) return undefined;
      const found = await readFiles(id, Object.keys(getFileContents(parsed.data)));
      const texts = Object.values(found);
      if (texts.length > 0 && texts.every((text) => text === undefined)) return undefined;
      // The next update detects and reverts any drift.
      return { inputs: parsed.data, state: old };
    },

    async update({ urn }, _id, old, news) {
      const inputs = parseInputs(news);
      const desired = getFileContents(inputs);
      const removedFiles = Object.keys(getRecordedContents(old)).filter((name) => desired[name] === undefined);
      const changed = listDifferingFiles(
        await readFiles(inputs.directory, [...Object.keys(desired), ...removedFiles]),
        desired,
      );
      for (const name of changed) {
        const text = desired[name];
        if (text !== undefined) await writeMountedFile(inputs, name, text, fileMode);
      }
      await removeMountedFiles(inputs.directory, removedFiles);
      const renewed = await findChangedFiles(inputs);
      await writeCopies(inputs, renewed);
      const needsReload = inputs.reload?.kind === "signal" && (changed.length > 0 || hadPreviousCopy(renewed));
      if (needsReload && (await reloader.state(inputs)) === "running") {
        await reloader.reload(inputs);
      }
      const ownerToken = await ensureClaim(getOwnerDirectory(inputs.directory), urn, old["ownerToken"]);
      return toState(inputs, { ...old, ownerToken });
    },

    async delete(_context, id, old) {
      // A newer resource may have adopted the files.
      if (!(await ownsDirectory(getOwnerDirectory(id), old["ownerToken"]))) return;
      await removeMountedFiles(id, Object.keys(getRecordedContents(old)));
      await removeCopies(id);
      await releaseMountedDirectory(id);
    },
  };
}

function getFileContents({ files, secretFiles }: Pick<Inputs, "files" | "secretFiles">): Record<string, string> {
  return { ...files, ...secretFiles };
}

function getRecordedContents(old: Properties): Readonly<Record<string, string>> {
  const parsed = serviceFilesInputs.pick({ files: true, secretFiles: true }).safeParse(old);
  return parsed.success ? getFileContents(parsed.data) : {};
}

async function readFiles(
  directory: string,
  names: readonly string[],
): Promise<Readonly<Record<string, string | undefined>>> {
  const found = names.map(async (name) => [name, await readIfExists(join(directory, name))] as const);
  return Object.fromEntries(await Promise.all(found));
}

/** Returns the sorted names of the files that differ. */
function listDifferingFiles(
  before: Readonly<Record<string, string | undefined>>,
  after: Readonly<Record<string, string | undefined>>,
): string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].filter((name) => before[name] !== after[name]).sort();
}

function describeFileChange(before: string | undefined, after: string | undefined): string {
  if (before === undefined) return "added";
  return after === undefined ? "removed" : "changed";
}

function describeEffect({ reload }: Inputs): string {
  if (reload === undefined) return "replaces the container";
  return reload.kind === "signal"
    ? `reloaded without a restart (${reload.signal})`
    : "picked up by the running container";
}

function toState(inputs: Inputs, old: Properties): Properties {
  const known = old["salt"];
  const salt = typeof known === "string" ? known : randomBytes(32).toString("base64url");
  return { ...inputs, salt, checksum: computeChecksum(salt, inputs), ownerToken: old["ownerToken"] };
}

/** Salted because the checksum is displayed, and a short secret in the files could be brute-forced. */
function computeChecksum(salt: string, inputs: Inputs): string {
  return createHmac("sha256", salt)
    .update(canonicalJson(getFileContents(inputs)))
    .digest("hex");
}
