/** Node resources: a local process, a systemd unit on a remote host, and a container's config file and readiness. */
import type * as pulumi from "@pulumi/pulumi";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";
import {
  type nodeConfigFileInputs,
  type nodeProcessInputs,
  nodeProcessOutputs,
  type nodeReadyInputs,
  type nodeUnitInputs,
  nodeUnitOutputs,
} from "./inputs/nodes.ts";

/** Arguments of {@link NodeProcess}. */
export interface NodeProcessArgs extends Omit<
  ResourceArgs<typeof nodeProcessInputs, "secretConfig" | "runtime">,
  "files"
> {
  /** Secret files next to the config, by name. A change is reloaded without a restart. Each may be an Output. */
  files?: pulumi.Input<Record<string, pulumi.Input<string>> | undefined>;
}

/**
 * Writes a node's config file, starts the node as a detached process and waits until it is ready. Changes to hot-reloadable
 * options are reloaded, and other changes restart the node. Changes that require a data migration are rejected. The next
 * update restarts a node that was killed. The import id is the path of the config file.
 */
export class NodeProcess extends KitResource {
  static readonly __pulumiType = "quorumkit:host:NodeProcess";
  static readonly get: Get<NodeProcess, NodeProcessArgs> = createGetter(NodeProcess);
  static override readonly isInstance = createInstanceCheck<NodeProcess>(NodeProcess.__pulumiType);

  /** The path of the config file. */
  declare readonly configFile: pulumi.Output<string>;
  /** The node ID. */
  declare readonly nodeId: pulumi.Output<string>;
  /** `running`, or `stopped` if a refresh found no process. */
  declare readonly status: pulumi.Output<"running" | "stopped">;
  /** The process ID. */
  declare readonly pid: pulumi.Output<number>;
  /** Boot id and start time. With the pid, they identify the process uniquely. */
  declare readonly processStartTime: pulumi.Output<string>;
  /** The URL of the node's API. */
  declare readonly address: pulumi.Output<string>;
  /** The node's data directory. */
  declare readonly dataDirectory: pulumi.Output<string>;
  /** The checksum of the node's config. */
  declare readonly configChecksum: pulumi.Output<string>;
  /** The path of the node's log file. */
  declare readonly logFile: pulumi.Output<string>;
  /** The version of the node runtime. */
  declare readonly runtimeVersion: pulumi.Output<string>;
  /** Ownership token. Deleting any other resource leaves the node running. */
  declare readonly owner: pulumi.Output<string>;

  constructor(name: string, args: NodeProcessArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = Object.fromEntries(nodeProcessOutputs.map((output) => [output, undefined]));
    super(NodeProcess.__pulumiType, name, { ...outputs, ...args }, opts, ["secretConfig", "files"]);
  }
}

/** Arguments of {@link NodeUnit}. */
export type NodeUnitArgs = ResourceArgs<
  typeof nodeUnitInputs,
  | "away"
  | "sshHost"
  | "sshPort"
  | "sshUser"
  | "jumpHost"
  | "identityFile"
  | "knownHostsFile"
  | "secretConfig"
  | "files"
  | "nodeBinary"
  | "runtime"
>;

/**
 * Installs Node.js, the node runtime, a config file and a hardened unit on a host, and waits until the node is ready.
 * Changes to hot-reloadable options are reloaded, and other changes restart the unit once its cluster can do without it. The import id is
 * `HOST/quorumkit-NODE.service`.
 */
export class NodeUnit extends KitResource {
  static readonly __pulumiType = "quorumkit:host:NodeUnit";
  static readonly get: Get<NodeUnit, NodeUnitArgs> = createGetter(NodeUnit);
  static override readonly isInstance = createInstanceCheck<NodeUnit>(NodeUnit.__pulumiType);

  /** The node ID. */
  declare readonly nodeId: pulumi.Output<string>;
  /** Name of the unit, for systemctl and journalctl. */
  declare readonly unit: pulumi.Output<string>;
  /** The config file on the host. */
  declare readonly configFile: pulumi.Output<string>;
  /** Whether the unit is `running` or `stopped`. */
  declare readonly status: pulumi.Output<"running" | "stopped">;
  /** The checksum of the installed node runtime. */
  declare readonly runtimeChecksum: pulumi.Output<string>;
  /** The checksum of the unit file. */
  declare readonly unitChecksum: pulumi.Output<string>;
  /** The checksum of the node's config. */
  declare readonly configChecksum: pulumi.Output<string>;
  /** Ownership token. Deleting any other resource leaves the unit running. */
  declare readonly owner: pulumi.Output<string>;

  constructor(name: string, args: NodeUnitArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = Object.fromEntries(nodeUnitOutputs.map((output) => [output, undefined]));
    super(NodeUnit.__pulumiType, name, { ...outputs, ...args }, opts, ["secretConfig", "files"]);
  }
}

/** Arguments of {@link NodeConfigFile}. */
export type NodeConfigFileArgs = ResourceArgs<typeof nodeConfigFileInputs, "secretConfig" | "files" | "copies">;

/**
 * Writes a node's config file. The running node reloads hot-reloadable options; other changes apply at its next start.
 * Creating the resource also writes an `admission` file next to the config. If QUORUMKIT_ADMISSION_FILE points to that file,
 * a node that was removed from its cluster may rejoin with its old data directory.
 */
export class NodeConfigFile extends KitResource {
  static readonly __pulumiType = "quorumkit:host:NodeConfigFile";
  static readonly get: Get<NodeConfigFile, NodeConfigFileArgs> = createGetter(NodeConfigFile);
  static override readonly isInstance = createInstanceCheck<NodeConfigFile>(NodeConfigFile.__pulumiType);

  /** The path of the config file on the host. */
  declare readonly path: pulumi.Output<string>;
  /** The checksum of the node's config. */
  declare readonly configChecksum: pulumi.Output<string>;

  constructor(name: string, args: NodeConfigFileArgs, opts?: pulumi.CustomResourceOptions) {
    super(NodeConfigFile.__pulumiType, name, { configChecksum: undefined, ...args }, opts, ["secretConfig", "files"]);
  }
}

/** Arguments of {@link NodeReady}. */
export type NodeReadyArgs = ResourceArgs<typeof nodeReadyInputs>;

/** Waits until a node in a container is ready. The next update starts a stopped container. */
export class NodeReady extends KitResource {
  static readonly __pulumiType = "quorumkit:host:NodeReady";
  static readonly get: Get<NodeReady, NodeReadyArgs> = createGetter(NodeReady);
  static override readonly isInstance = createInstanceCheck<NodeReady>(NodeReady.__pulumiType);

  /** Checksum of the running config. */
  declare readonly configChecksum: pulumi.Output<string>;
  /** `ready`, `waiting` if the node was still waiting for other members, or `unready` if a refresh detected a failure. */
  declare readonly status: pulumi.Output<"ready" | "waiting" | "unready">;

  constructor(name: string, args: NodeReadyArgs, opts?: pulumi.CustomResourceOptions) {
    super(NodeReady.__pulumiType, name, { status: undefined, ...args }, opts);
  }
}
