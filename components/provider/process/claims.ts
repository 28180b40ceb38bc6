/** Detects conflicts between nodes on this host, and running nodes that a new resource must not adopt. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { mapAt, type NodeConfig, readLocated, shellQuote } from "@quorumkit/schema";
import { readNodeConfigLeniently } from "@quorumkit/schema/internal/node-config.ts";
import { backupFolder } from "../../plan/backups.ts";
import { listEndpoints, portsConflict, type Endpoint } from "../../plan/endpoints.ts";
import { readIfExists } from "../core/files.ts";
import type { CheckFailure, Properties } from "../core/handler.ts";
import { readOwner } from "../core/ownership.ts";
import { getNodeConfig, hasConfig, rejectUnsafeAdoption } from "../node/inputs.ts";
import { findNodes, listConfigFiles } from "./process-table.ts";

interface NodeClaim {
  configFile: string;
  id: string;
  dataDirectory: string;
  endpoints: readonly Endpoint[];
  /** The config file in the state. It is kept because a replacement is checked again without the state. */
  before?: string | undefined;
}

/** The claims of one program's resources, by URN. The engine restarts the provider for each preview and update. */
export type NodeClaims = Map<string, NodeClaim>;

/** Claims a node. Fails if another resource of the program claims its config file, data directory or a port. */
export function claimNode(
  claims: NodeClaims,
  urn: string,
  olds: Properties | undefined,
  news: Properties,
): CheckFailure[] {
  const { configFile } = news;
  if (typeof configFile !== "string" || !hasConfig(news)) return [];
  const config = getNodeConfig(news);
  const recorded = olds?.["configFile"];
  const own: NodeClaim = {
    configFile,
    id: config.node.id,
    dataDirectory: config.storage.dataDir,
    endpoints: listEndpoints(config),
    before: typeof recorded === "string" ? recorded : claims.get(urn)?.before,
  };
  claims.set(urn, own);
  return [...claims].flatMap(([holder, other]): CheckFailure[] => {
    const shared = holder === urn ? undefined : findConflict(own, other);
    if (shared === undefined) return [];
    const reason =
      `node ${own.id} would share ${shared} with node ${other.id} of ${holder}. ` +
      "If both components describe the same node, remove one of them; otherwise, give one of the clusters a different name and different ports";
    return [{ property: "configFile", reason }];
  });
}

function findConflict(own: NodeClaim, other: NodeClaim): string | undefined {
  if (own.configFile === other.configFile) return `the config file ${own.configFile}`;
  if (own.dataDirectory === other.dataDirectory) return `storage.data_dir ${own.dataDirectory}`;
  const port = own.endpoints.find((endpoint) => other.endpoints.some((used) => portsConflict(endpoint, used)));
  return port === undefined ? undefined : `${port.option} ${port.port}`;
}

/**
 * A new resource adopts a running node with its data. It cannot if the node's files are elsewhere: the new node would be
 * empty and its ports taken. `before` is the config file of the resource that it replaces.
 */
export async function rejectNodeRunningElsewhere(
  news: Properties,
  before: string | undefined,
): Promise<CheckFailure[]> {
  const { configFile } = news;
  if (typeof configFile !== "string" || !hasConfig(news)) return [];
  const wanted = getNodeConfig(news);
  const endpoints = listEndpoints(wanted);
  for (const file of await listConfigFiles()) {
    if (file === configFile || file === before) continue;
    const config = await readOtherConfig(file);
    if (config?.node.id !== wanted.node.id) continue;
    if (!listEndpoints(config).some((used) => endpoints.some((own) => portsConflict(used, own)))) continue;
    const pids = (await findNodes(file)).map(({ pid }) => pid);
    const holder = (await readOwner(dirname(file)))?.urn ?? "another resource";
    const reason =
      `node ${wanted.node.id} is already running for ${holder}, with ${file}. If the program still contains that resource, remove one of the ` +
      "two components, or give one of the clusters a different name and different ports. Otherwise, move the node's data before you run pulumi up: " +
      [`kill ${pids.join(" ")}`, ...moveCommands(config, wanted)].join(" && ");
    return [{ property: "configFile", reason }];
  }
  return [];
}

/** Rejects adopting a node that runs with the same config file but different data. */
export async function rejectDifferentData(news: Properties): Promise<CheckFailure[]> {
  const { configFile } = news;
  if (typeof configFile !== "string" || !hasConfig(news) || (await findNodes(configFile)).length === 0) return [];
  return rejectUnsafeAdoption(await readIfExists(configFile), getNodeConfig(news));
}

/** Returns shell commands that move a node's data and backups to the paths in the new config. */
function moveCommands(before: NodeConfig, after: NodeConfig): string[] {
  const directories = [
    [before.storage.dataDir, after.storage.dataDir],
    [backupFolder(before), backupFolder(after)],
  ];
  return directories.flatMap(([from, to]) => {
    if (from === undefined || to === undefined || from === to || !existsSync(from)) return [];
    return [`mkdir -p ${shellQuote(dirname(to))}`, `mv ${shellQuote(from)} ${shellQuote(to)}`];
  });
}

/** Returns the config file of another running node that uses a data directory, if any. */
export async function findDataDirectoryUser(dataDirectory: string, configFile: string): Promise<string | undefined> {
  for (const file of await listConfigFiles()) {
    const config = await readOtherConfig(file);
    if (file !== configFile && config?.storage.dataDir === dataDirectory) return file;
  }
  return undefined;
}

/** The node may be of a different release, or get options from its environment. An unreadable file is another user's. */
async function readOtherConfig(file: string): Promise<NodeConfig | undefined> {
  const { value } = readLocated((await readIfExists(file).catch(() => undefined)) ?? "");
  // Other programs have a `start --config` command too.
  return "system" in mapAt(value) ? readNodeConfigLeniently(value) : undefined;
}
