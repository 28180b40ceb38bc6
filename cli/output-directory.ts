/** Manages the output directory: verifies ownership, writes files and removes those no longer planned. */
import { chmod, mkdir, readdir, rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { OutputFile, OutputFiles } from "@quorumkit/components/internal/targets/compose/file/index.ts";
import { readIfExists, writeFileAtomically } from "@quorumkit/components/internal/provider/core/files.ts";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

/** Subdirectory of the output that holds the secrets and certificates that are generated once. */
export const materialsDirectory = "materials";

/** The marker file records which cluster owns the directory and which files were written. */
const markerName = ".quorumkit.json";

/** Marker name for Kubernetes output, because `kubectl apply --filename` treats .json files as manifests. */
const kubernetesMarkerName = ".quorumkit";

const marker = z.object({
  cluster: z.string(),
  kind: z.enum(["compose", "swarm", "kubernetes"]),
  files: z.array(z.string().regex(/^(?!\/)(?!(?:.*\/)?\.\.(?:\/|$))/, "a path inside the directory")),
});

type DirectoryPurpose = Omit<z.output<typeof marker>, "files">;

/** A directory that is safe to write to. */
export interface OutputDirectory {
  path: string;
  purpose: DirectoryPurpose;
  /** Files written by the previous run. */
  before: string[];
}

/**
 * Claims a directory for a cluster before anything else is written, so that an interrupted run can be repeated. `materialsPath` is a
 * private subdirectory for the materials that are generated once.
 */
export async function claimDirectory(
  path: string,
  purpose: DirectoryPurpose,
): Promise<OutputDirectory & { materialsPath: string }> {
  const directory = await inspectDirectory(path, purpose);
  await mkdir(path, { recursive: true });
  await writeMarker(path, purpose, directory.before);
  const materialsPath = join(path, materialsDirectory);
  await createPrivateDirectory(materialsPath);
  return { ...directory, materialsPath };
}

/** Rejects a non-empty directory that does not belong to this cluster and kind. Writes nothing. */
async function inspectDirectory(path: string, purpose: DirectoryPurpose): Promise<OutputDirectory> {
  const names = await listNames(path);
  if (names.length === 0) return { path, purpose, before: [] };
  const name = names.includes(kubernetesMarkerName) ? kubernetesMarkerName : markerName;
  const known = parseMarker(await readIfExists(join(path, name)));
  if (known === undefined) {
    throw new Error(`${path} contains files that this command did not write: use an empty or new directory`);
  }
  if (known.cluster !== purpose.cluster || known.kind !== purpose.kind) {
    const [holds, wanted] = [known, purpose].map(({ cluster, kind }) => `the ${kind} files of cluster ${cluster}`);
    throw new Error(`${path} contains ${holds ?? ""}, not ${wanted ?? ""}: use a different directory`);
  }
  return { path, purpose, before: known.files };
}

async function createPrivateDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true, mode: 0o700 });
  await chmod(path, 0o700);
}

/** Writes all files, the main file last, and removes files of earlier runs that are no longer planned. */
export async function writeDirectory(directory: OutputDirectory, { main, files }: OutputFiles): Promise<void> {
  const { path, purpose, before } = directory;
  const planned = new Set(files.map((file) => file.path));
  await writeMarker(path, purpose, [...new Set([...before, ...planned])].sort());
  if (files.some((file) => file.path.startsWith("secrets/"))) await createPrivateDirectory(join(path, "secrets"));
  const isMain = (file: OutputFile) => file.path === main;
  for (const file of files.filter((each) => !isMain(each))) await writeFile(path, file);
  for (const file of files.filter(isMain)) await writeFile(path, file);
  for (const name of before.filter((each) => !planned.has(each))) await removeFile(path, name);
  await writeMarker(path, purpose, [...planned].sort());
}

async function writeFile(root: string, { path, text, secret, reader }: OutputFile): Promise<void> {
  await createMountableFolders(root, dirname(path));
  const destination = join(root, path);
  if (!secret) {
    await writeFileAtomically(destination, text);
    await chmod(destination, 0o644);
    return;
  }
  const processUid = process.getuid?.();
  await writeFileAtomically(destination, text, processUid === 0 ? reader : undefined);
  // Only root can chown the file to the container's user, so make it world-readable instead. Other users on this host still
  // cannot reach it, because the secrets directory is private.
  if (processUid !== 0 && reader !== undefined && reader.uid !== processUid) await chmod(destination, 0o644);
}

/** Creates folders that every user in a container can enter, regardless of the umask. */
async function createMountableFolders(root: string, folder: string): Promise<void> {
  const names = folder === "." ? [] : folder.split("/");
  for (const [index, name] of names.entries()) {
    const destination = join(root, ...names.slice(0, index + 1));
    await mkdir(destination, { recursive: true });
    if (index > 0 || name !== "secrets") await chmod(destination, 0o755);
  }
}

async function removeFile(root: string, path: string): Promise<void> {
  await rm(join(root, path), { force: true });
  for (let folder = dirname(path); folder !== "."; folder = dirname(folder)) {
    try {
      await rmdir(join(root, folder));
    } catch {
      // The folder is not empty.
      return;
    }
  }
}

async function writeMarker(path: string, purpose: DirectoryPurpose, files: string[]): Promise<void> {
  const name = purpose.kind === "kubernetes" ? kubernetesMarkerName : markerName;
  await writeFileAtomically(join(path, name), `${JSON.stringify({ ...purpose, files }, null, 2)}\n`);
  if (name !== markerName) await rm(join(path, markerName), { force: true });
}

function parseMarker(text: string | undefined): z.output<typeof marker> | undefined {
  return text === undefined ? undefined : marker.safeParse(parseJson(text)).data;
}

async function listNames(path: string): Promise<string[]> {
  try {
    return await readdir(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return [];
    if (code === "ENOTDIR") throw new Error(`${path} is a file, not a directory`, { cause: error });
    throw error;
  }
}
