/**
 * `quorumkit:host:ClusterPlace`: the directory of a local cluster, and the stack name used in its Docker names. Both are
 * chosen once and then kept, so that the component, the stack and the user account can be renamed.
 */
import { access, constants, mkdir, readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { mapAt, readLocated } from "@quorumkit/schema";
import { z } from "zod";
import { formatNodeId } from "../../plan/plan.ts";
import { refuseOtherName } from "../cluster/other-name.ts";
import type { CheckFailure, Handler, Properties } from "../core/handler.ts";
import { Claims } from "../core/ownership.ts";
import { readIfThere, writePrivately } from "../core/files.ts";
import { absolutePathInput, checkInputs, decidedBefore, kindOf } from "../core/inputs.ts";

/** Records which cluster owns a directory. It remains if the cluster is destroyed but its data is kept. */
export const placeFile = "place.json";

const recordShape = z.object({ cluster: z.string(), stack: z.string(), origin: z.string() });

/** A cluster, its current stack (`<project>/<stack>`), and the stack in which it was created. */
type PlaceRecord = z.output<typeof recordShape>;

interface FoundPlace {
  directory: string;
  origin: string;
}

/**
 * Finds the existing directory for a new resource's cluster, or picks a free one. `wanted` is the default directory; the
 * project's other directories are around it, grouped by stack. `isTaken` is true for those of the program's other
 * components.
 */
async function findPlace(
  wanted: string,
  { cluster, stack, origin }: PlaceRecord,
  taken: (directory: string) => boolean,
): Promise<FoundPlace> {
  const ofStack = dirname(wanted);
  const directories = [wanted, ...(await listDirectories(ofStack)), ...(await listOthers(ofStack))];
  const found: FoundPlace[] = [];
  const records = new Map<string, PlaceRecord>();
  for (const directory of new Set(directories)) {
    const record = await readPlace(directory);
    if (record !== undefined) records.set(directory, record);
    const its = record === undefined && dirname(directory) === ofStack && (await hasNode(directory, cluster));
    if (its || (record?.cluster === cluster && record.stack === stack)) {
      found.push({ directory, origin: record?.origin ?? origin });
    }
  }
  const free = found.filter(({ directory }) => !taken(directory));
  const [first, second] = free;
  if (first?.directory === wanted || (first !== undefined && second === undefined)) return first;
  if (first === undefined) {
    // A renamed component or stack keeps its directory and its container and volume names.
    const kept = [...records.values()].filter((record) => record.cluster === cluster && record.stack !== stack);
    return {
      directory: firstFree(wanted, (directory) => !taken(directory) && !records.has(directory)),
      origin: firstFree(origin, (name) => !kept.some((record) => record.origin === name)),
    };
  }
  throw new Error(
    `cluster ${cluster} has files in ${free.map(({ directory }) => directory).join(" and in ")}, and nothing says which are meant. ` +
      "Move those away that aren't needed, then run pulumi up again",
  );
}

/** Returns the first free name of `name`, `name-2`, `name-3`, … */
function firstFree(name: string, isFree: (name: string) => boolean): string {
  for (let number = 2, next = name; ; next = `${name}-${number}`, number += 1) if (isFree(next)) return next;
}

/** Returns undefined if the directory has no valid record. */
async function readPlace(directory: string): Promise<PlaceRecord | undefined> {
  try {
    return recordShape.parse(JSON.parse((await readIfThere(join(directory, placeFile))) ?? ""));
  } catch {
    return undefined;
  }
}

/** A single node's config is in one of these folders, depending on how the node runs. */
const placesAlone = ["", "config"];

/** Whether the first node's config exists. Releases before `place.json` left no other evidence. */
async function hasNode(directory: string, cluster: string, alone = placesAlone): Promise<boolean> {
  const first = formatNodeId(cluster, "member", 1);
  for (const folder of [...alone, first, join(first, "etc-quorumkit")]) {
    const text = await readIfThere(join(directory, folder, "node.yaml")).catch(() => undefined);
    if (text !== undefined && idIn(text) === first) return true;
  }
  return false;
}

function idIn(config: string): unknown {
  return mapAt(readLocated(config).value, "node")["id"];
}

async function listOthers(ofStack: string): Promise<string[]> {
  const stacks = await listDirectories(dirname(ofStack));
  return (await Promise.all(stacks.filter((other) => other !== ofStack).map(listDirectories))).flat();
}

async function listDirectories(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
  // A symlink may point to a directory on another disk. A symlink to a file yields no match.
  return entries
    .filter((entry) => entry.isDirectory() || entry.isSymbolicLink())
    .map(({ name }) => join(directory, name));
}

const shape = z.object({
  cluster: z.string().min(1),
  /** The directory to use if the cluster has none yet. */
  directory: absolutePathInput,
  /** The current stack: `<project>/<stack>`. */
  stack: z.string().min(1),
  /** The stack in which the cluster was created. Docker names contain it. */
  origin: z.string().min(1),
});

const { standard, byState, inputsOf, changesOf } = kindOf(shape, []);

/** Creates the handler for one provider run. */
export function clusterPlace(claims = new Claims()): Handler {
  const bring = async (news: Properties): Promise<Properties> => {
    const inputs = inputsOf(news);
    await mkdir(inputs.directory, { recursive: true });
    const { cluster, stack, origin } = inputs;
    const record: PlaceRecord = { cluster, stack, origin };
    await writePrivately(join(inputs.directory, placeFile), `${JSON.stringify(record)}\n`);
    return inputs;
  };

  return {
    ...standard,
    byState: { ...byState, complete: (_context, olds) => Promise.resolve(decidedBefore(olds, "directory", "origin")) },

    async check(_context, olds, news): Promise<CheckFailure[]> {
      const failures = checkInputs(shape, news);
      const directory = olds?.["directory"];
      if (failures.length > 0 || typeof directory !== "string") return failures;
      // Rejects a rename before members get certificates for the new name. A single node reports its own, more detailed
      // errors. A rename that an update recorded but did not apply to the nodes can be reverted.
      const renamed = (await hasNode(directory, String(olds?.["cluster"]), [])) ? refuseOtherName(olds, news) : [];
      return renamed.length > 0 ? renamed : checkAccess(directory);
    },

    async complete({ urn }, olds, news) {
      const parsed = shape.safeParse(news);
      // Local names and directories are never unknown.
      if (!parsed.success) return {};
      const recorded = shape.safeParse(olds);
      const taken = (place: string) => ![undefined, urn].includes(claims.holder(place));
      const place = recorded.success ? recorded.data : await findPlace(parsed.data.directory, parsed.data, taken);
      claims.claim(place.directory, urn);
      return { directory: place.directory, origin: place.origin };
    },

    diff(_context, _id, old, news) {
      const changes = changesOf(old, inputsOf(news));
      const notes = changes.some(({ path }) => path === "stack")
        ? ["its files and containers stay where they are"]
        : [];
      return Promise.resolve({ changes, notes });
    },

    async create(_context, news) {
      const state = await bring(news);
      return { id: String(state["directory"]), state };
    },

    update: (_context, _id, _old, news) => bring(news),

    async delete(_context, _id, old) {
      const { directory } = inputsOf(old);
      const left = await readdir(directory).catch(() => []);
      // If data remains, keep the record so that the directory is found again by cluster name.
      if (left.some((name) => name !== placeFile)) return;
      await rm(directory, { recursive: true, force: true });
    },
  };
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
      `the cluster has its files in ${directory}, which this account may not write (${(error as Error).message}). ` +
      "Run pulumi up as the account that they belong to";
    return [{ property: "directory", reason }];
  }
}
