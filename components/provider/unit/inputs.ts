/** The inputs of `quorumkit:host:NodeUnit`, and the unit and the paths derived from them. */
import { dirname, join } from "node:path";
import { parseDuration, type NodeConfig, shellQuote } from "@quorumkit/schema";
import * as z from "zod";
import { copyDirectories } from "../../plan/backups.ts";
import { configFileName, getNodeBinary, renderUnit, unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import { getHomeSettings, getPathSettings, listWritablePaths } from "../../plan/unit-sandbox.ts";
import { admissionFile, nodeUnitInputs } from "../../resources/host/inputs/nodes.ts";
import type { Bundle } from "./bundle.ts";
import { getRuntimeDirectory, listPrograms } from "./install.ts";

export type NodeUnitInputs = z.output<typeof nodeUnitInputs>;

/** Returns a PATH with these directories before systemd's default. */
export function formatPath(directories: readonly string[]): string {
  return [...new Set(directories), "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"].join(":");
}

/** Returns the unit file, and the script that runs `quorumkit-node` with the same user and programs. */
export async function renderNodeUnit(
  inputs: NodeUnitInputs,
  config: NodeConfig,
  bundle: Pick<Bundle, "checksum" | "entry">,
): Promise<{ unit: string; command: string }> {
  const { id } = config.node;
  const nodeBinary = getNodeBinary(inputs);
  const entry = join(getRuntimeDirectory(inputs.installDirectory, bundle.checksum), bundle.entry);
  const environment = {
    PATH: formatPath((await listPrograms(inputs)).map(({ directory }) => directory)),
    QUORUMKIT_ADMISSION_FILE: join(unitConfigDirectory(id), admissionFile),
  };
  const { own, volumes, shared } = listWritablePaths(config);
  const unit = renderUnit({
    nodeId: id,
    system: config.system,
    nodeBinary,
    entry,
    configFile: join(unitConfigDirectory(id), configFileName),
    environment,
    user: inputs.serviceUser,
    writable: listWritableDirectories(config),
    optional: [...copyDirectories(config), ...volumes, ...shared.filter((path) => !own.includes(path))],
    restartSeconds: toSeconds(inputs.restartDelay),
    stopSeconds: toSeconds(inputs.stopTimeout),
    memoryMax: inputs.memoryMax,
    settings: { ...getPathSettings(config), ...getHomeSettings([nodeBinary, entry]), ...inputs.settings },
  });
  const variables = Object.entries({ ...environment, QUORUMKIT_UNIT: unitName(id) }).map((each) => each.join("="));
  const words = ["runuser", "-u", inputs.serviceUser, "--", "env", ...variables, nodeBinary, entry];
  return { unit, command: `#!/bin/sh\numask 077\ncd /\nexec ${words.map(shellQuote).join(" ")} "$@"\n` };
}

/** Returns a script that creates what the node writes to. */
export function createDirectoriesScript({ serviceUser }: NodeUnitInputs, config: NodeConfig): string {
  const { own, volumes, backups, files } = listWritablePaths(config);
  // An existing directory keeps its permissions: it may be a mount, or /var/log.
  const kept = [...backups, ...files.map((file) => dirname(file))];
  const ownerFlags = `-o ${serviceUser} -g ${serviceUser}`;
  return [
    ...[...own, ...volumes].map(shellQuote).map((path) => `install -d -m 0700 ${ownerFlags} ${path}`),
    ...kept.map(shellQuote).map((path) => `[ -d ${path} ] || install -d -m 0700 ${ownerFlags} ${path}`),
    ...files.map(shellQuote).map((path) => `[ -e ${path} ] || install -m 0600 ${ownerFlags} /dev/null ${path}`),
  ].join("\n");
}

/** Lists the writable directories, including the parents of writable files. */
export function listWritableDirectories(config: NodeConfig): string[] {
  const { own, volumes, backups, shared, files } = listWritablePaths(config);
  return [...new Set([...own, ...volumes, ...backups, ...shared, ...files.map((file) => dirname(file))])];
}

export function toSeconds(duration: string): number {
  return Math.max(1, Math.ceil(parseDuration(duration) / 1000));
}
