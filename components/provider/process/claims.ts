/** What nodes of this machine can't share, and what a new resource may not take over. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { type NodeConfig, shellQuote } from "@quorumkit/schema";
import { backupFolder } from "../../plan/backups.ts";
import { listEndpoints, portsMeet, type Endpoint } from "../../plan/endpoints.ts";
import { readIfThere } from "../core/files.ts";
import type { CheckFailure, Properties } from "../core/handler.ts";
import { readOwner } from "../core/ownership.ts";
import { configOf, hasConfig, refuseTakeover } from "../node/inputs.ts";
import { parseConfig } from "../node/config-file.ts";
import { findNodes, listConfigFiles } from "./process-table.ts";

/** A node that a resource of the program wants. */
interface Wanted {
  configFile: string;
  id: string;
  dataDirectory: string;
  endpoints: readonly Endpoint[];
  /** The config file that the state has; a replacement is checked a second time, without the state. */
  before?: string | undefined;
}

/** What the resources of one program want, by their URNs. The engine starts the provider anew for each preview and update. */
export type WantedNodes = Map<string, Wanted>;

/** Refuses a node that another resource of the program wants too, or one that needs something of it. */
export function claimNode(
  wanted: WantedNodes,
  urn: string,
  olds: Properties | undefined,
  news: Properties,
): CheckFailure[] {
  const { configFile } = news;
  if (typeof configFile !== "string" || !hasConfig(news)) return [];
  const config = configOf(news);
  const recorded = olds?.["configFile"];
  const mine: Wanted = {
    configFile,
    id: config.node.id,
    dataDirectory: config.storage.dataDir,
    endpoints: listEndpoints(config),
    before: typeof recorded === "string" ? recorded : wanted.get(urn)?.before,
  };
  wanted.set(urn, mine);
  return [...wanted].flatMap(([holder, other]): CheckFailure[] => {
    const shared = holder === urn ? undefined : findShared(mine, other);
    if (shared === undefined) return [];
    const reason =
      `node ${mine.id} would share ${shared} with node ${other.id} of ${holder}. ` +
      "If they are one node, remove one of the two components; else give one of the clusters another name and other ports";
    return [{ property: "configFile", reason }];
  });
}

function findShared(mine: Wanted, other: Wanted): string | undefined {
  if (mine.configFile === other.configFile) return `the config file ${mine.configFile}`;
  if (mine.dataDirectory === other.dataDirectory) return `storage.data_dir ${mine.dataDirectory}`;
  const port = mine.endpoints.find((endpoint) => other.endpoints.some((theirs) => portsMeet(endpoint, theirs)));
  return port === undefined ? undefined : `${port.option} ${port.port}`;
}

/**
 * A new resource takes over the node that is there, with its data. One that runs with files in another place it can't: its own
 * would be empty, and have no port. `before` is the config file of the resource that it replaces.
 */
export async function refuseElsewhere(news: Properties, before: string | undefined): Promise<CheckFailure[]> {
  const { configFile } = news;
  if (typeof configFile !== "string" || !hasConfig(news)) return [];
  const wanted = configOf(news);
  const endpoints = listEndpoints(wanted);
  for (const file of await listConfigFiles()) {
    if (file === configFile || file === before) continue;
    const config = parseConfig(await readIfThere(file).catch(() => undefined));
    if (config?.node.id !== wanted.node.id) continue;
    if (!listEndpoints(config).some((theirs) => endpoints.some((mine) => portsMeet(theirs, mine)))) continue;
    const pids = (await findNodes(file)).map(({ pid }) => pid);
    const holder = (await readOwner(dirname(file)))?.urn ?? "another resource";
    const reason =
      `node ${wanted.node.id} runs already for ${holder}, with ${file}. If the program has that resource too, remove one of the ` +
      "two components, or give one of the clusters another name and other ports. Else bring its data along before pulumi up: " +
      [`kill ${pids.join(" ")}`, ...moves(config, wanted)].join(" && ");
    return [{ property: "configFile", reason }];
  }
  return [];
}

/** The same for one that runs with the same files, and other data. */
export async function refuseOtherData(news: Properties): Promise<CheckFailure[]> {
  const { configFile } = news;
  if (typeof configFile !== "string" || !hasConfig(news) || (await findNodes(configFile)).length === 0) return [];
  const running = parseConfig(await readIfThere(configFile));
  return running === undefined ? [] : refuseTakeover(running, configOf(news));
}

/** Commands that put what a node has written where it is looked for with another config. */
function moves(before: NodeConfig, after: NodeConfig): string[] {
  const places = [
    [before.storage.dataDir, after.storage.dataDir],
    [backupFolder(before), backupFolder(after)],
  ];
  return places.flatMap(([from, to]) => {
    if (from === undefined || to === undefined || from === to || !existsSync(from)) return [];
    return [`mkdir -p ${shellQuote(dirname(to))}`, `mv ${shellQuote(from)} ${shellQuote(to)}`];
  });
}

/** The config file of another node that runs with a data directory; undefined where none does. */
export async function findUser(dataDirectory: string, configFile: string): Promise<string | undefined> {
  for (const file of await listConfigFiles()) {
    const config: NodeConfig | undefined = parseConfig(await readIfThere(file).catch(() => undefined));
    if (file !== configFile && config?.storage.dataDir === dataDirectory) return file;
  }
  return undefined;
}
