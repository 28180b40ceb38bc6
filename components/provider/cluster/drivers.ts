/** Finds out how a member runs on each target that has one resource per node. */
import { restartChecksum } from "@quorumkit/schema";
import { apiAddress } from "../../plan/endpoints.ts";
import { configFileName, revisionSetting } from "../../plan/systemd-unit.ts";
import { readIfExists } from "../core/files.ts";
import { type ContainerRef, inspectContainer } from "../docker/docker-cli.ts";
import { parseConfig } from "../node/config-file.ts";
import { findNodes } from "../process/process-table.ts";
import { inspectUnit } from "../unit/remote-unit.ts";
import type { SshTarget } from "../unit/ssh.ts";

interface RunningNode {
  /** The restart checksum that the node was started with. */
  rolls: string;
  /** The address of its API, if the target shows it. */
  address?: string;
}

interface NodeLocation {
  /** The name of a container, the ID of a unit's node, or the config file of a process. */
  container: string;
  ssh?: SshTarget | undefined;
  dockerHost?: string | undefined;
}

/** Returns undefined if the node is not running. */
export type InspectNode = (location: NodeLocation) => Promise<RunningNode | undefined>;

export const inspectNode: InspectNode = ({ container, ssh, dockerHost }) => {
  if (ssh !== undefined) return inspectNodeUnit(ssh, container);
  return dockerHost === undefined ? inspectProcess(container) : inspectNodeContainer({ dockerHost, container });
};

async function inspectProcess(configFile: string): Promise<RunningNode | undefined> {
  const config = (await findNodes(configFile)).length === 0 ? undefined : parseConfig(await readIfExists(configFile));
  return config && { rolls: restartChecksum(config), address: apiAddress(config) };
}

async function inspectNodeUnit(ssh: SshTarget, id: string): Promise<RunningNode | undefined> {
  const { active, files, unitText = "" } = await inspectUnit(ssh, id, [configFileName]);
  const config = active ? parseConfig(files[configFileName]) : undefined;
  const revision = new RegExp(`^${revisionSetting}=(.*)$`, "m").exec(unitText)?.[1] ?? "";
  if (config === undefined) return undefined;
  // The host may have a new address, at which the node does not listen yet.
  const address = apiAddress(config, config.node.address ?? ssh.host);
  return { rolls: `${restartChecksum(config)}:${revision}`, address };
}

async function inspectNodeContainer(ref: ContainerRef): Promise<RunningNode | undefined> {
  const format = '{{if .State.Running}}{{index .Config.Labels "quorumkit.checksum"}}{{end}}';
  const rolls = await inspectContainer(ref, format);
  return rolls ? { rolls } : undefined;
}
