/** `quorumkit:docker:ServiceFiles`: a container's files, in a mounted directory. */
import { createHmac, randomBytes } from "node:crypto";
import { join } from "node:path";
import { canonicalJson } from "@quorumkit/schema";
import { z } from "zod";
import { copiesInput, dropCopies, findRenewed, wereCopied, writeCopies } from "../container/copies.ts";
import { dropFiles, ownerPlace, putFile, releaseMounted } from "../container/mounted-files.ts";
import { containerState, reloadContainer, type ContainerPlace } from "../container/docker.ts";
import type { Difference, Handler, Properties } from "../core/handler.ts";
import { claimDirectory, isClaimed, keepClaim, ownsDirectory } from "../core/ownership.ts";
import { readIfThere } from "../core/files.ts";
import { absolutePathInput, accountInput, checkInputs, kindOf } from "../core/inputs.ts";

const fileName = z
  .string()
  .regex(
    /^[A-Za-z0-9_][A-Za-z0-9._-]{0,99}(?:\/[A-Za-z0-9_][A-Za-z0-9._-]{0,99}){0,4}$/,
    "must be a file name, with folders before it or not: letters, digits, dots, hyphens",
  );
const fileTexts = z.record(fileName, z.string());

const shape = z.object({
  /** The host directory, which identifies the resource. */
  directory: absolutePathInput,
  /** File contents by name. */
  files: fileTexts,
  secretFiles: fileTexts.optional(),
  /** Host files that the container reads as copies, which are stored next to the directory. */
  copies: copiesInput,
  /** The container account that reads the files, if root writes them. */
  owner: accountInput.optional(),
  container: z.string().min(1),
  dockerHost: z.string().min(1),
  /** How a running container reloads changed files. If unset, the container must be replaced. */
  reload: z
    .discriminatedUnion("kind", [
      z.object({ kind: z.literal("signal"), signal: z.literal("SIGHUP") }),
      z.object({ kind: z.literal("watches") }),
    ])
    .optional(),
});

type Inputs = z.output<typeof shape>;

/** The container operations. Tests replace them. */
interface Signaller {
  state: (place: ContainerPlace) => Promise<"running" | "stopped" | undefined>;
  reload: (place: ContainerPlace) => Promise<void>;
}

/** The implementation that uses the docker command. */
export const containers: Signaller = { state: containerState, reload: reloadContainer };

/** Only the container's account needs the files, and only for reading. */
const fileMode = 0o400;

const { standard, byState, inputsOf, changesOf } = kindOf(shape, ["directory"]);

export function serviceFiles(signaller: Signaller): Handler {
  return {
    ...standard,
    byState,
    secrets: ["secretFiles", "salt"],
    outputs: ["checksum", "salt", "ownerToken"],

    check(_context, _olds, news) {
      const failures = checkInputs(shape, news);
      if (failures.length > 0) return Promise.resolve(failures);
      const { files, secretFiles } = shape.partial().parse(news);
      const twice = Object.keys(files ?? {}).filter((name) => secretFiles !== undefined && name in secretFiles);
      return Promise.resolve(
        twice.map((name) => ({ property: "secretFiles", reason: `${name} is both a file and a secret one` })),
      );
    },

    async diff({ urn }, _id, old, news): Promise<Difference> {
      const inputs = inputsOf(news);
      const changes = changesOf(old, inputs);
      const [before, wanted] = [recordedTexts(old), textsOf(inputs)];
      const changed = differing(before, wanted);
      const effect = effectOf(inputs);
      const notes = changed.map((name) => `${name}: ${verbOf(before[name], wanted[name])}, ${effect}`);
      if (inputs.directory !== old["directory"]) return { changes, notes };
      const found = await readFiles(inputs.directory, Object.keys(wanted));
      const drifted = differing(found, wanted).filter((name) => !changed.includes(name));
      for (const name of drifted) {
        const what = found[name] === undefined ? "removed" : "changed";
        notes.push(`${name}: was ${what} by somebody, it will be written again`);
      }
      if (changes.length === 0 && drifted.length > 0) changes.push({ path: "files", kind: "update", input: false });
      const renewed = Object.keys(await findRenewed(inputs));
      notes.push(...renewed.map((name) => `${inputs.copies?.[name] ?? name}: is new, ${effect}`));
      if (changes.length === 0 && renewed.length > 0) changes.push({ path: "copies", kind: "update", input: false });
      if (changes.length === 0 && !(await isClaimed(ownerPlace(inputs.directory), urn, old["ownerToken"]))) {
        changes.push({ path: "ownerToken", kind: "update", input: false });
      }
      return { changes, notes };
    },

    foresee(old, news) {
      const parsed = shape.safeParse(news);
      const salt = old["salt"];
      return parsed.success && typeof salt === "string" ? { salt, checksum: checksumOf(salt, parsed.data) } : {};
    },

    async create({ urn }, news) {
      const inputs = inputsOf(news);
      const ownerToken = await claimDirectory(ownerPlace(inputs.directory), urn);
      const wanted = textsOf(inputs);
      for (const [name, text] of Object.entries(wanted)) await putFile(inputs, name, text, fileMode);
      await writeCopies(inputs, await findRenewed(inputs));
      return { id: inputs.directory, state: describe(inputs, { ownerToken }) };
    },

    async read(_context, id, old) {
      const parsed = shape.safeParse(old);
      if (!parsed.success) return undefined;
      const found = await readFiles(id, Object.keys(textsOf(parsed.data)));
      const texts = Object.values(found);
      if (texts.length > 0 && texts.every((text) => text === undefined)) return undefined;
      // The next update detects and reverts any drift.
      return { inputs: parsed.data, state: old };
    },

    async update({ urn }, _id, old, news) {
      const inputs = inputsOf(news);
      const wanted = textsOf(inputs);
      const gone = Object.keys(recordedTexts(old)).filter((name) => wanted[name] === undefined);
      const changed = differing(await readFiles(inputs.directory, [...Object.keys(wanted), ...gone]), wanted);
      for (const name of changed) {
        const text = wanted[name];
        if (text !== undefined) await putFile(inputs, name, text, fileMode);
      }
      await dropFiles(inputs.directory, gone);
      const renewed = await findRenewed(inputs);
      await writeCopies(inputs, renewed);
      const isTold = inputs.reload?.kind === "signal" && (changed.length > 0 || wereCopied(renewed));
      if (isTold && (await signaller.state(inputs)) === "running") {
        await signaller.reload(inputs);
      }
      const ownerToken = await keepClaim(ownerPlace(inputs.directory), urn, old["ownerToken"]);
      return describe(inputs, { ...old, ownerToken });
    },

    async delete(_context, id, old) {
      // A newer resource may have adopted the files.
      if (!(await ownsDirectory(ownerPlace(id), old["ownerToken"]))) return;
      await dropFiles(id, Object.keys(recordedTexts(old)));
      await dropCopies(id);
      await releaseMounted(id);
    },
  };
}

function textsOf({ files, secretFiles }: Pick<Inputs, "files" | "secretFiles">): Record<string, string> {
  return { ...files, ...secretFiles };
}

function recordedTexts(old: Properties): Readonly<Record<string, string>> {
  const parsed = shape.pick({ files: true, secretFiles: true }).safeParse(old);
  return parsed.success ? textsOf(parsed.data) : {};
}

async function readFiles(
  directory: string,
  names: readonly string[],
): Promise<Readonly<Record<string, string | undefined>>> {
  const found = names.map(async (name) => [name, await readIfThere(join(directory, name))] as const);
  return Object.fromEntries(await Promise.all(found));
}

/** Returns the sorted names of the files that differ. */
function differing(
  before: Readonly<Record<string, string | undefined>>,
  after: Readonly<Record<string, string | undefined>>,
): string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].filter((name) => before[name] !== after[name]).sort();
}

function verbOf(before: string | undefined, after: string | undefined): string {
  if (before === undefined) return "added";
  return after === undefined ? "removed" : "changed";
}

function effectOf({ reload }: Inputs): string {
  if (reload === undefined) return "replaces the container";
  return reload.kind === "signal"
    ? `reloaded without a restart (${reload.signal})`
    : "taken over by the running container";
}

function describe(inputs: Inputs, old: Properties): Properties {
  const known = old["salt"];
  const salt = typeof known === "string" ? known : randomBytes(32).toString("base64url");
  return { ...inputs, salt, checksum: checksumOf(salt, inputs), ownerToken: old["ownerToken"] };
}

/** Salted because the checksum is displayed, and a short secret in the files could be brute-forced. */
function checksumOf(salt: string, inputs: Inputs): string {
  return createHmac("sha256", salt)
    .update(canonicalJson(textsOf(inputs)))
    .digest("hex");
}
