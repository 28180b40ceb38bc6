/**
 * `quorumkit:host:ClusterPlace`: where a cluster of this machine has its files, and the name of the stack in what it is called
 * on a Docker host. Both are decided once and then kept, so that a component, a stack and an account can get other names.
 */
import { access, constants, mkdir, readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { mapAt, readLocated } from "@quorumkit/schema";
import { z } from "zod";
import { nodeIdOf } from "../../plan/plan.ts";
import { refuseOtherName } from "../cluster/other-name.ts";
import type { CheckFailure, Handler, Properties } from "../core/handler.ts";
import { Claims } from "../core/ownership.ts";
import { readIfThere, writePrivately } from "../core/files.ts";
import { absolutePathInput, checkInputs, decidedBefore, kindOf } from "../core/inputs.ts";

/** Says in a directory whose it is. It stays when the cluster is destroyed and its data are kept. */
export const placeFile = "place.json";

const recordShape = z.object({ cluster: z.string(), stack: z.string(), origin: z.string() });

/** A cluster, the stack that it is in (`<project>/<stack>`), and the one that it was made in. */
type PlaceRecord = z.output<typeof recordShape>;

/** A directory with what it says of itself. */
interface FoundPlace {
  directory: string;
  origin: string;
}

/**
 * Where a cluster is that a resource is new for. `wanted` is where it would be made; what a project has on this machine lies
 * around that, by its stacks. `taken` says which places belong to other components of the program.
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
    // A component or stack that has another name now has kept its directory, and the names of its containers and volumes.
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

/** The first of `name`, `name-2`, `name-3`, … that is free. */
function firstFree(name: string, isFree: (name: string) => boolean): string {
  for (let number = 2, next = name; ; next = `${name}-${number}`, number += 1) if (isFree(next)) return next;
}

/** What a directory says of itself; undefined where it says nothing. */
async function readPlace(directory: string): Promise<PlaceRecord | undefined> {
  try {
    return recordShape.parse(JSON.parse((await readIfThere(join(directory, placeFile))) ?? ""));
  } catch {
    return undefined;
  }
}

/** A node that is alone has its config in one of these places, by the way that it runs. */
const placesAlone = ["", "config"];

/** Whether there is the config of the first node. Releases before that file have no more. */
async function hasNode(directory: string, cluster: string, alone = placesAlone): Promise<boolean> {
  const first = nodeIdOf(cluster, "member", 1);
  for (const folder of [...alone, first, join(first, "etc-quorumkit")]) {
    const text = await readIfThere(join(directory, folder, "node.yaml")).catch(() => undefined);
    if (text !== undefined && idIn(text) === first) return true;
  }
  return false;
}

function idIn(config: string): unknown {
  return mapAt(readLocated(config).value, "node")["id"];
}

/** The directories of the project's other stacks. */
async function listOthers(ofStack: string): Promise<string[]> {
  const stacks = await listDirectories(dirname(ofStack));
  return (await Promise.all(stacks.filter((other) => other !== ofStack).map(listDirectories))).flat();
}

async function listDirectories(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
  // A link may lead to one on another disk. Behind one that leads to a file nothing is found.
  return entries
    .filter((entry) => entry.isDirectory() || entry.isSymbolicLink())
    .map(({ name }) => join(directory, name));
}

const shape = z.object({
  /** Name of the cluster. */
  cluster: z.string().min(1),
  /** Where it is made if it has no place yet. */
  directory: absolutePathInput,
  /** The stack that it is in, `<project>/<stack>`. */
  stack: z.string().min(1),
  /** The stack that it was made in: the names on a Docker host have it. */
  origin: z.string().min(1),
});

const { standard, byState, inputsOf, changesOf } = kindOf(shape, []);

/** The handler for one run of the provider. */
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
      // Before members get certificates for another name; a node that is alone has more to say against it. A name that an
      // update took over without its nodes can go back.
      const renamed = (await hasNode(directory, String(olds?.["cluster"]), [])) ? refuseOtherName(olds, news) : [];
      return renamed.length > 0 ? renamed : checkAccess(directory);
    },

    async complete({ urn }, olds, news) {
      const parsed = shape.safeParse(news);
      // Names and directories of this machine are known beforehand.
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
      // With data in it, it is found again by the cluster's name.
      if (left.some((name) => name !== placeFile)) return;
      await rm(directory, { recursive: true, force: true });
    },
  };
}

/**
 * Another account's files can neither be read nor written, and its processes not be signalled. On another machine the
 * directory, and those around it, may have to be made.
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
