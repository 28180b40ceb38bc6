/**
 * `quorumkit:host:ClusterPlace`: the directory of a local cluster, and the stack name used in its Docker names. Both are
 * chosen once and then kept, so that the component, the stack and the user account can be renamed.
 */
import { access, constants, mkdir, readdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { mapAt, readLocated } from "@quorumkit/schema";
import * as z from "zod";
import { formatNodeId } from "../../plan/plan.ts";
import { clusterPlacementInputs } from "../../resources/host/inputs/cluster.ts";
import { rejectClusterRename } from "../cluster/cluster-rename.ts";
import type { CheckFailure, Handler } from "../core/handler.ts";
import { Claims } from "../core/ownership.ts";
import { readIfExists, writeFileAtomically } from "../core/files.ts";
import { pickPreviousInputs, readInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";

/** Records which cluster owns a directory. It remains if the cluster is destroyed but its data is kept. */
export const placementFile = "place.json";

const recordSchema = z.object({ cluster: z.string(), stack: z.string(), origin: z.string() });

/** A cluster, its current stack (`<project>/<stack>`), and the stack in which it was created. */
type PlacementRecord = z.output<typeof recordSchema>;

interface FoundPlacement {
  directory: string;
  origin: string;
}

/**
 * Finds the existing directory for a new resource's cluster, or picks a free one. `wanted` is the default directory.
 * The project's directories are grouped by stack, and those of all stacks are searched. `isTaken` is true for the
 * directories of the program's other components.
 */
async function findPlacement(
  wanted: string,
  { cluster, stack, origin }: PlacementRecord,
  isTaken: (directory: string) => boolean,
): Promise<FoundPlacement> {
  const stackDirectory = dirname(wanted);
  const directories = [
    wanted,
    ...(await listDirectories(stackDirectory)),
    ...(await listOtherStackDirectories(stackDirectory)),
  ];
  const found: FoundPlacement[] = [];
  const records = new Map<string, PlacementRecord>();
  for (const directory of new Set(directories)) {
    const record = await readPlacement(directory);
    if (record !== undefined) records.set(directory, record);
    const isLegacyMatch =
      record === undefined && dirname(directory) === stackDirectory && (await hasNode(directory, cluster));
    if (isLegacyMatch || (record?.cluster === cluster && record.stack === stack)) {
      found.push({ directory, origin: record?.origin ?? origin });
    }
  }
  const free = found.filter(({ directory }) => !isTaken(directory));
  const [first, second] = free;
  if (first?.directory === wanted || (first !== undefined && second === undefined)) return first;
  if (first === undefined) {
    // A renamed component or stack keeps its directory and its container and volume names.
    const kept = [...records.values()].filter((record) => record.cluster === cluster && record.stack !== stack);
    return {
      directory: firstFree(wanted, (directory) => !isTaken(directory) && !records.has(directory)),
      origin: firstFree(origin, (name) => !kept.some((record) => record.origin === name)),
    };
  }
  throw new Error(
    `cluster ${cluster} has files in ${free.map(({ directory }) => directory).join(" and in ")}, and it is unclear which to use. ` +
      "Move the directories that you do not need out of the way, then run pulumi up again",
  );
}

/** Returns the first free name of `name`, `name-2`, `name-3`, … */
function firstFree(name: string, isFree: (name: string) => boolean): string {
  for (let number = 2, next = name; ; next = `${name}-${number}`, number += 1) if (isFree(next)) return next;
}

/** Returns undefined if the directory has no record. Throws if the record is unreadable, because it may be this cluster's. */
async function readPlacement(directory: string): Promise<PlacementRecord | undefined> {
  const file = join(directory, placementFile);
  try {
    const text = await readFile(file, "utf8").catch(ignoreMissing);
    return text === undefined ? undefined : recordSchema.parse(JSON.parse(text));
  } catch (error) {
    throw new Error(
      `${file} cannot be read, so it is unknown whether ${directory} contains this cluster's data. Fix: repair the file or its permissions, or move the directory out of the way`,
      { cause: error },
    );
  }
}

function ignoreMissing(error: unknown): undefined {
  if (!["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
}

/** A single node's config is in one of these folders, depending on how the node runs. */
const singleNodeFolders = ["", "config"];

/** Whether the first node's config exists. Releases before `place.json` left no other evidence. */
async function hasNode(directory: string, cluster: string, folders = singleNodeFolders): Promise<boolean> {
  const first = formatNodeId(cluster, "member", 1);
  for (const folder of [...folders, first, join(first, "etc-quorumkit")]) {
    const text = await readIfExists(join(directory, folder, "node.yaml")).catch(() => undefined);
    if (text !== undefined && parseNodeId(text) === first) return true;
  }
  return false;
}

function parseNodeId(config: string): unknown {
  return mapAt(readLocated(config).value, "node")["id"];
}

async function listOtherStackDirectories(stackDirectory: string): Promise<string[]> {
  const stacks = await listDirectories(dirname(stackDirectory));
  return (await Promise.all(stacks.filter((other) => other !== stackDirectory).map(listDirectories))).flat();
}

async function listDirectories(directory: string): Promise<string[]> {
  const entries = (await readdir(directory, { withFileTypes: true }).catch(ignoreMissing)) ?? [];
  // A symlink may point to a directory on another disk. A symlink to a file yields no match.
  return entries
    .filter((entry) => entry.isDirectory() || entry.isSymbolicLink())
    .map(({ name }) => join(directory, name));
}

/** Creates the handler for one provider run. */
export function clusterPlacement(claims = new Claims()): Handler {
  return createHandler(clusterPlacementInputs, {
    getId: ({ directory }) => directory,

    async checkLive(_context, olds, news) {
      const directory = olds?.["directory"];
      if (typeof directory !== "string") return [];
      // Rejects a rename before members get certificates for the new name. A single node reports its own, more detailed
      // errors. A rename that an update recorded but did not apply to the nodes can be reverted.
      const renamed = (await hasNode(directory, String(olds?.["cluster"]), [])) ? rejectClusterRename(olds, news) : [];
      return renamed.length > 0 ? renamed : checkAccess(directory);
    },

    completeInputs: (_context, olds) => pickPreviousInputs(olds, "directory", "origin"),

    async completeInputsLive({ urn }, olds, news) {
      const parsed = clusterPlacementInputs.safeParse(news);
      // Local names and directories are never unknown.
      if (!parsed.success) return {};
      const recorded = clusterPlacementInputs.safeParse(olds);
      const isTaken = (directory: string) => ![undefined, urn].includes(claims.getHolder(directory));
      const placement = recorded.success
        ? recorded.data
        : await findPlacement(parsed.data.directory, parsed.data, isTaken);
      claims.claim(placement.directory, urn);
      return { directory: placement.directory, origin: placement.origin };
    },

    diffLive: (_context, { changes }) =>
      changes.some(({ path }) => path === "stack")
        ? { notes: ["the cluster's files and containers are not moved"] }
        : {},

    async update(_context, inputs) {
      const { directory, ...record } = inputs;
      await mkdir(directory, { recursive: true });
      await writeFileAtomically(
        join(directory, placementFile),
        `${JSON.stringify(record satisfies PlacementRecord)}\n`,
      );
      return inputs;
    },

    async delete(_context, _id, old) {
      const { directory } = readInputs(clusterPlacementInputs, old);
      const entries = (await readdir(directory).catch(ignoreMissing)) ?? [];
      // If data remains, keep the record so that the directory is found again by cluster name.
      if (entries.some((name) => name !== placementFile)) return;
      await rm(directory, { recursive: true, force: true });
    },
  });
}

/**
 * Another account's files cannot be read or written, and its processes cannot be signalled. On a different host the
 * directory may not exist yet, so this checks its nearest existing ancestor.
 */
async function checkAccess(directory: string, existing = directory): Promise<CheckFailure[]> {
  try {
    await access(existing, constants.R_OK | constants.W_OK | constants.X_OK);
    return [];
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return checkAccess(directory, dirname(existing));
    const reason =
      `the cluster's files are in ${directory}, which this user cannot write to (${(error as Error).message}). ` +
      "Run pulumi up as the user that owns them";
    return [{ property: "directory", reason }];
  }
}
