/** The inputs of `quorumkit:host:NodeUnit`, and the paths derived from them. */
import { join } from "node:path";
import { listPaths, nodeConfigSchema, parseDuration, type NodeConfig } from "@quorumkit/schema";
import * as z from "zod";
import { backupFolder, copyDirectories } from "../../plan/backups.ts";
import { renderUnit, unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import { nodeUnitInputs } from "../../resources/host/inputs/nodes.ts";
import { ownerFile } from "../core/ownership.ts";

export type NodeUnitInputs = z.output<typeof nodeUnitInputs>;

/** Paths on the host. */
export interface UnitPaths {
  unit: string;
  unitFile: string;
  configFile: string;
  /** Records the unit's owner; see core/ownership.ts. */
  ownerFile: string;
  nodeBinary: string;
  runtimeDirectory: string;
}

export function getUnitPaths(
  inputs: Pick<NodeUnitInputs, "nodeBinary" | "installDirectory">,
  nodeId: string,
  runtimeChecksum: string,
): UnitPaths {
  const unit = unitName(nodeId);
  return {
    unit,
    unitFile: join("/etc/systemd/system", unit),
    configFile: join(unitConfigDirectory(nodeId), "node.yaml"),
    ownerFile: join(unitConfigDirectory(nodeId), ownerFile),
    nodeBinary: inputs.nodeBinary ?? join(inputs.installDirectory, "bin", "node"),
    runtimeDirectory: join(inputs.installDirectory, `runtime-${runtimeChecksum.slice(0, 16)}`),
  };
}

export function renderUnitFile(
  inputs: NodeUnitInputs,
  config: NodeConfig,
  unitPaths: UnitPaths,
  entry: string,
): string {
  return renderUnit({
    nodeId: config.node.id,
    system: config.system,
    nodeBinary: unitPaths.nodeBinary,
    entry: join(unitPaths.runtimeDirectory, entry),
    configFile: unitPaths.configFile,
    user: inputs.serviceUser,
    writable: listWritableDirectories(config),
    optional: copyDirectories(config),
    restartSeconds: toSeconds(inputs.restartDelay),
    stopSeconds: toSeconds(inputs.stopTimeout),
    memoryMax: inputs.memoryMax,
  });
}

/** Lists the paths that a node writes to, excluding files that it may only need to read. /tmp is private to it (PrivateTmp). */
export function listWritablePaths(config: NodeConfig): { directories: string[]; files: string[] } {
  const named = listPaths(nodeConfigSchema, config, "writes");
  const ofKind = (...wanted: string[]) => named.filter(({ kind }) => wanted.includes(kind)).map(({ path }) => path);
  const outsideTmp = (paths: readonly (string | undefined)[]) =>
    [...new Set(paths)].filter((path) => path !== undefined).filter((path) => !`${path}/`.startsWith("/tmp/"));
  return {
    directories: outsideTmp([
      config.storage.dataDir,
      ...ofKind("directory", "optional-directory"),
      backupFolder(config),
      ...copyDirectories(config),
    ]),
    files: outsideTmp(ofKind("file")),
  };
}

/** Lists the writable directories, including the parents of writable files. */
export function listWritableDirectories(config: NodeConfig): string[] {
  const { directories, files } = listWritablePaths(config);
  return [...new Set([...directories, ...files.map((file) => join(file, ".."))])];
}

function toSeconds(duration: string): number {
  return Math.max(1, Math.ceil(parseDuration(duration) / 1000));
}
