/** The inputs of the resources in ../nodes.ts. */
import * as z from "zod";
import { absolutePathInput, copiesInput, defineInputs, durationInput, ownerInputs, wireMap } from "./common.ts";
import { awayInput, installInputs, serviceUserInput, settingsInput, sshInputs } from "./ssh.ts";

/** A node config in two parts; see plan/secrets.ts. */
export const configInputs = {
  /** The node config in file format (snake_case), without secrets. */
  config: wireMap,
  /** The secret options of the node config, in the same format. */
  secretConfig: wireMap.optional(),
};

/** The schema for the files next to the config, by name. `reservedNames` are written by the node or its resource. */
export function filesInput(reservedNames: readonly string[]) {
  const name = z
    .string()
    .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$/, "must be a plain file name: letters, digits, dots, hyphens, no slash")
    .refine((text) => !reservedNames.includes(text), "must not be one of the node's own files");
  return z.record(name, z.string()).optional();
}

export const nodeProcessInputs = defineInputs({
  /** Absolute path of the config file to write. It identifies the node. Logs are written next to it. */
  configFile: absolutePathInput,
  ...configInputs,
  /**
   * Secret files (join token, certificates) by name, written next to the config before the node starts. A change to only
   * these files is reloaded without a restart.
   */
  files: filesInput(["node.yaml", "node.log", "node.stderr", "node.programs.json"]),
  /** How long to wait until the node is ready or is waiting for other members. Default: `60s`. */
  startTimeout: durationInput.default("60s"),
  /** Grace period before the node is killed. Default: `30s`. */
  stopTimeout: durationInput.default("30s"),
  /** Keeps the data directory on destroy. Default: true. */
  keepData: z.boolean().default(true),
  /** Directory of the package @quorumkit/node-runtime. Default: the one that the project has installed. */
  runtime: absolutePathInput.optional(),
});

/** The outputs that are recorded in addition to the inputs. */
export const nodeProcessOutputs = [
  "nodeId",
  "status",
  "pid",
  "processStartTime",
  "runtimeVersion",
  "address",
  "dataDirectory",
  "configChecksum",
  "logFile",
  // The ownership token, see provider/core/ownership.ts. Older states do not have one.
  "owner",
];

export const nodeUnitInputs = defineInputs({
  ...sshInputs,
  ...awayInput,
  ...configInputs,
  /** Contents of the files next to the config, by name. Secret. */
  files: filesInput(["node.yaml"]),
  /** The user that the node runs as, created if missing. Default: `quorumkit`. */
  serviceUser: serviceUserInput.default("quorumkit"),
  ...installInputs,
  /** systemd settings that replace or add to those of the hardened unit. */
  settings: settingsInput,
  /** The delay before systemd restarts a failed node (`RestartSec`). Default: `5s`. */
  restartDelay: durationInput.default("5s"),
  /** The unit's memory limit (`MemoryMax`). Default: `infinity`. */
  memoryMax: z.string().default("infinity"),
  /** How long to wait until the node is ready. Default: `60s`. */
  startTimeout: durationInput.default("60s"),
  /** Grace period before the node is killed (`TimeoutStopSec`). Default: `30s`. */
  stopTimeout: durationInput.default("30s"),
  /** Keeps the data directory on destroy. Default: true. */
  keepData: z.boolean().default(true),
  /** Local directory of the package @quorumkit/node-runtime. Default: the one that the project has installed. */
  runtime: absolutePathInput.optional(),
});

export const nodeUnitOutputs = [
  "nodeId",
  "unit",
  "configFile",
  "status",
  "runtimeChecksum",
  "unitChecksum",
  "configChecksum",
  "owner",
] as const;

/** Records when the node was created. A node that was removed from its cluster before that time may rejoin. */
export const admissionFile = "admission";

export const nodeConfigFileInputs = defineInputs({
  /** Absolute host path, whose directory is mounted into the container. It identifies the resource. */
  path: absolutePathInput,
  ...configInputs,
  /**
   * Secret files (join token, certificates) by name, written next to the config. A change to only these files is reloaded
   * without a restart.
   */
  files: filesInput(["node.yaml", admissionFile]),
  /**
   * Host files that the node reads, keyed by the names of their copies in `<config directory>.copies`. If a file changes,
   * the next update rewrites its copy in place and notifies the node.
   */
  copies: copiesInput,
  ...ownerInputs,
  /** Name of the container that is signalled to reload. */
  container: z.string(),
  /** Docker endpoint, as in DOCKER_HOST. */
  dockerHost: z.string(),
  /** Address of the node's API from this host. */
  address: z.url(),
  /** The wanted label `quorumkit.checksum` of a member's container. If it differs, the update waits until the member may stop. */
  rolls: z.string().optional(),
  /** All members, with the addresses of their APIs from this host. */
  members: z.array(z.object({ id: z.string().min(1), address: z.url() })).optional(),
});

export const nodeReadyInputs = defineInputs({
  /** Name of the container. It identifies the resource. */
  container: z.string(),
  /** Id of the container. A new id triggers a new wait. */
  containerId: z.string(),
  /** Docker endpoint, as in DOCKER_HOST. */
  dockerHost: z.string(),
  /** Address of the node's API from this host. */
  address: z.url(),
  /** The ID that the node must report. */
  nodeId: z.string(),
  /** Checksum of the config that the node must run. */
  configChecksum: z.string(),
  /**
   * API addresses of the other members. If none of them is ready, a node that waits for them counts as started. Otherwise it
   * must be ready. Default: none (a single node).
   */
  members: z.array(z.url()).default([]),
  /** The node was not serving before this update, so it counts as started while it waits for others. Default: false. */
  mayWait: z.boolean().default(false),
  /** How long to wait. Default: `60s`. */
  startTimeout: durationInput.default("60s"),
});
