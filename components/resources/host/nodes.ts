/** Node resources: a local process, a systemd unit on a remote host, and a container's config file and readiness. */
import type * as pulumi from "@pulumi/pulumi";
import { type Get, createGetter, createInstanceCheck, KitResource } from "./resource-class.ts";

/** Arguments of {@link NodeProcess}. */
export interface NodeProcessArgs {
  /** Absolute path of the config file to write. It identifies the node. Logs are written next to it. */
  configFile: pulumi.Input<string>;
  /** The node config in file format (snake_case), without secrets. */
  config: pulumi.Input<Record<string, unknown>>;
  /** The secret options of the node config, in the same format. */
  secretConfig?: pulumi.Input<Record<string, unknown> | undefined>;
  /**
   * Secret files (join token, certificates) by name, written next to the config before the node starts. A change to only
   * these files is reloaded without a restart.
   */
  files?: pulumi.Input<Record<string, pulumi.Input<string>> | undefined>;
  /** How long to wait until the node is ready or is waiting for other members. Default: `60s`. */
  startTimeout?: pulumi.Input<string>;
  /** Grace period before the node is killed. Default: `30s`. */
  stopTimeout?: pulumi.Input<string>;
  /** Keeps the data directory on destroy. Default: true. */
  keepData?: pulumi.Input<boolean>;
  /** Directory of the package @quorumkit/node-runtime. Default: the one that the project has installed. */
  runtime?: pulumi.Input<string | undefined>;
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
    const outputs = {
      nodeId: undefined,
      status: undefined,
      pid: undefined,
      processStartTime: undefined,
      address: undefined,
      dataDirectory: undefined,
      configChecksum: undefined,
      logFile: undefined,
      runtimeVersion: undefined,
      owner: undefined,
    };
    super(NodeProcess.__pulumiType, name, { ...outputs, ...args }, opts, ["secretConfig", "files"]);
  }
}

/** Arguments of {@link NodeUnit}. */
export interface NodeUnitArgs {
  /** The host. Together with the node id it identifies the unit. */
  host: pulumi.Input<string>;
  /** The SSH port. Default: 22. */
  sshPort?: pulumi.Input<number>;
  /** The SSH user: root, or a user with passwordless sudo. Default: `root`. */
  sshUser?: pulumi.Input<string>;
  /** Private key file. Default: ssh's default. */
  identityFile?: pulumi.Input<string | undefined>;
  /** Known hosts file. Unknown host keys are always rejected. Default: ssh's default. */
  knownHostsFile?: pulumi.Input<string | undefined>;
  /** The node config in file format (snake_case), without secrets. */
  config: pulumi.Input<Record<string, unknown>>;
  /** The secret options of the node config, in the same format. */
  secretConfig?: pulumi.Input<Record<string, unknown> | undefined>;
  /** Contents of the files next to the config, by name. Secret. */
  files?: pulumi.Input<Record<string, string> | undefined>;
  /** The user that the node runs as, created if missing. Default: `quorumkit`. */
  serviceUser?: pulumi.Input<string>;
  /** Install directory for Node.js and the node runtime. Default: `/opt/quorumkit`. */
  installDirectory?: pulumi.Input<string>;
  /** Path of Node.js 24 on the host. Default: a copy of the Node.js that runs Pulumi. */
  nodeBinary?: pulumi.Input<string | undefined>;
  /** The delay before systemd restarts a failed node (`RestartSec`). Default: `5s`. */
  restartDelay?: pulumi.Input<string>;
  /** The unit's memory limit (`MemoryMax`). Default: `infinity`. */
  memoryMax?: pulumi.Input<string>;
  /** How long to wait until the node is ready. Default: `60s`. */
  startTimeout?: pulumi.Input<string>;
  /** Grace period before the node is killed (`TimeoutStopSec`). Default: `30s`. */
  stopTimeout?: pulumi.Input<string>;
  /** Keeps the data directory on destroy. Default: true. */
  keepData?: pulumi.Input<boolean>;
  /** Local directory of the package @quorumkit/node-runtime. Default: the one that the project has installed. */
  runtime?: pulumi.Input<string | undefined>;
}

/**
 * Installs Node.js, the node runtime, a config file and a hardened unit on a host, and waits until the node is ready.
 * Changes to hot-reloadable options are reloaded, and other changes restart the unit. The import id is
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
    const outputs = {
      nodeId: undefined,
      unit: undefined,
      configFile: undefined,
      status: undefined,
      runtimeChecksum: undefined,
      unitChecksum: undefined,
      configChecksum: undefined,
      owner: undefined,
    };
    super(NodeUnit.__pulumiType, name, { ...outputs, ...args }, opts, ["secretConfig", "files"]);
  }
}

/** Arguments of {@link NodeConfigFile}. */
export interface NodeConfigFileArgs {
  /** Absolute host path, whose directory is mounted into the container. It identifies the resource. */
  path: pulumi.Input<string>;
  /** The node config in file format (snake_case), without secrets. */
  config: pulumi.Input<Record<string, unknown>>;
  /** The secret options of the node config, in the same format. */
  secretConfig?: pulumi.Input<Record<string, unknown> | undefined>;
  /**
   * Secret files (join token, certificates) by name, written next to the config. A change to only these files is reloaded
   * without a restart.
   */
  files?: pulumi.Input<Record<string, string> | undefined>;
  /**
   * Host files that the node reads, keyed by the names of their copies in `<config directory>.copies`. If a file changes,
   * the next update rewrites its copy in place and notifies the node.
   */
  copies?: pulumi.Input<Record<string, string> | undefined>;
  /**
   * The container user that owns the files, if root writes them. If unset, that user can still read them, and the parent
   * directory is closed to other users of this host.
   */
  owner?: pulumi.Input<{ uid: number; gid: number }>;
  /** Name of the container that is signalled to reload. */
  container: pulumi.Input<string>;
  /** Docker endpoint, as in DOCKER_HOST. */
  dockerHost: pulumi.Input<string>;
  /** Address of the node's API from this host. */
  address: pulumi.Input<string>;
}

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
export interface NodeReadyArgs {
  /** Name of the container. It identifies the resource. */
  container: pulumi.Input<string>;
  /** Id of the container. A new id triggers a new wait. */
  containerId: pulumi.Input<string>;
  /** Docker endpoint, as in DOCKER_HOST. */
  dockerHost: pulumi.Input<string>;
  /** Address of the node's API from this host. */
  address: pulumi.Input<string>;
  /** The ID that the node must report. */
  nodeId: pulumi.Input<string>;
  /** Checksum of the config that the node must run. */
  configChecksum: pulumi.Input<string>;
  /**
   * API addresses of the other members. If none of them is ready, a node that waits for them counts as started. Otherwise it
   * must be ready. Default: none (a single node).
   */
  members?: pulumi.Input<string[]>;
  /** How long to wait. Default: `60s`. */
  startTimeout?: pulumi.Input<string>;
}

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
