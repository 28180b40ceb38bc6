/** `quorumkit:docker:ServiceFiles`: a container's files, in a mounted directory. */
import { createHmac, randomBytes } from "node:crypto";
import { join } from "node:path";
import { canonicalJson } from "@quorumkit/schema";
import * as z from "zod";
import { serviceFilesInputs } from "../../resources/host/inputs/docker.ts";
import type { Handler, Properties } from "../core/handler.ts";
import { ensureClaim } from "../core/ownership.ts";
import { readIfExists } from "../core/files.ts";
import { createHandler } from "../core/create-handler.ts";
import { compareFiles } from "../node/config-file.ts";
import { getOwnerDirectory } from "./mounted-files.ts";
import { containerState, reloadContainer } from "./docker-cli.ts";
import {
  createDirectory,
  deleteDirectory,
  diffCopiesAndOwner,
  type ManagedDirectory,
  updateDirectory,
} from "./managed-directory.ts";

type Inputs = z.output<typeof serviceFilesInputs>;

/** Tests replace these operations. */
export const containers = { state: containerState, reload: reloadContainer };

export function serviceFiles(reloader: typeof containers): Handler {
  return createHandler(serviceFilesInputs, {
    replacing: ["directory"],
    secrets: ["secretFiles", "salt"],
    outputs: ["checksum", "salt", "ownerToken"],
    getId: ({ directory }) => directory,

    checkLive(_context, _olds, news) {
      const { files, secretFiles } = serviceFilesInputs.partial().parse(news);
      const duplicates = Object.keys(files ?? {}).filter((name) => secretFiles !== undefined && name in secretFiles);
      return duplicates.map((name) => ({
        property: "secretFiles",
        reason: `${name} is in both files and secretFiles`,
      }));
    },

    async diffLive({ urn }, { old, inputs }) {
      const before = getRecordedContents(old);
      const desired = getFileContents(inputs);
      const changed = Object.keys({ ...before, ...desired })
        .filter((name) => before[name] !== desired[name])
        .sort();
      const effect = describeEffect(inputs);
      const notes = changed.map((name) => `${name}: ${describeFileChange(before[name], desired[name])}, ${effect}`);
      if (inputs.directory !== old["directory"]) return { notes };
      const found = await compareFiles(inputs.directory, desired, []);
      const drifted = Object.keys(found).filter((name) => !changed.includes(name));
      for (const name of drifted.sort()) {
        const what = found[name] === undefined ? "removed" : "changed";
        notes.push(`${name}: was ${what} outside Pulumi and will be rewritten`);
      }
      const rest = await diffCopiesAndOwner(urn, inputs, old, effect);
      return { notes: [...notes, ...rest.notes], drift: drifted.length > 0 ? "files" : rest.drift };
    },

    predictOutputs(old, news) {
      const parsed = serviceFilesInputs.safeParse(news);
      const salt = old["salt"];
      return parsed.success && typeof salt === "string" ? { salt, checksum: computeChecksum(salt, parsed.data) } : {};
    },

    async create({ urn }, inputs) {
      return toState(inputs, { ownerToken: await createDirectory(urn, toManagedDirectory(inputs)) });
    },

    async read(_context, id, old) {
      const parsed = serviceFilesInputs.safeParse(old);
      if (!parsed.success) return undefined;
      const names = Object.keys(getFileContents(parsed.data));
      const texts = await Promise.all(names.map((name) => readIfExists(join(id, name))));
      if (texts.length > 0 && texts.every((text) => text === undefined)) return undefined;
      // The next update detects and reverts any drift.
      return { inputs: parsed.data, state: old };
    },

    async update({ urn }, inputs, old) {
      const { needsReload } = await updateDirectory(toManagedDirectory(inputs), Object.keys(getRecordedContents(old)));
      if (needsReload && inputs.reload?.kind === "signal" && (await reloader.state(inputs)) === "running") {
        await reloader.reload(inputs);
      }
      const ownerToken = await ensureClaim(getOwnerDirectory(inputs.directory), urn, old["ownerToken"]);
      return toState(inputs, { ...old, ownerToken });
    },

    delete: (_context, id, old) => deleteDirectory(id, Object.keys(getRecordedContents(old)), old),
  });
}

function getFileContents({ files, secretFiles }: Pick<Inputs, "files" | "secretFiles">): Record<string, string> {
  return { ...files, ...secretFiles };
}

function getRecordedContents(old: Properties): Readonly<Record<string, string>> {
  const parsed = serviceFilesInputs.pick({ files: true, secretFiles: true }).safeParse(old);
  return parsed.success ? getFileContents(parsed.data) : {};
}

/** Only the container's account needs the files, and only for reading. */
function toManagedDirectory(inputs: Inputs): ManagedDirectory {
  return { ...inputs, files: getFileContents(inputs), mode: 0o400 };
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
