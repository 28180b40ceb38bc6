/** Docker resources: the host preflight check, and the files and readiness of service containers. */
import type * as pulumi from "@pulumi/pulumi";
import type { ServiceReload } from "../../plan/service.ts";
import { type Get, createGetter, createInstanceCheck, KitResource } from "./resource-class.ts";

/** Arguments of {@link DockerHost}. */
export interface DockerHostArgs {
  /** Docker endpoint, as in DOCKER_HOST. It identifies the resource. */
  dockerHost: pulumi.Input<string>;
  /** The option (snake_case) that sets it, for error messages: `target.compose.docker_host`. */
  option: pulumi.Input<string>;
  /** `<project>/<stack>`. Containers with this value in the label `quorumkit.stack` belong to the cluster. */
  stack: pulumi.Input<string>;
  /** The required images, and the options that set them. */
  images: pulumi.Input<{ name: string; option: string }[]>;
  /** The host ports that containers will publish, and the options that set them. */
  ports: pulumi.Input<{ address: string; port: number; option: string; container: string }[]>;
  /** The planned container names. */
  containers: pulumi.Input<{ name: string }[]>;
  /** Host files and directories that containers will mount, some as copies. Default: none. */
  hostPaths?: pulumi.Input<{ path: string; container: string; copied?: boolean }[]>;
  /** Name of the cluster. It cannot change while the containers exist. */
  cluster?: pulumi.Input<string>;
  /** The network's subnet, which cannot change either. Default: chosen by Docker. */
  subnet?: pulumi.Input<string | undefined>;
  /** The Docker provider, if the program supplies one. Default: a provider created for `dockerHost`. */
  provider?: pulumi.Input<{ host?: pulumi.Input<string | undefined> }>;
  /** That provider's context, which takes precedence over its host. */
  providerContext?: pulumi.Input<string | undefined>;
  /** Container name of a single node. Unlike `containers`, it may exist before this resource does. */
  loneNode?: pulumi.Input<string>;
}

/**
 * Preflight check that runs in previews and before an update creates anything. It verifies that the daemon responds, that
 * ports and names are free or already the cluster's, and that host files exist, and reports all problems at once. It rejects
 * containers of the cluster that are missing from the state, which means that the component was renamed or moved without an
 * alias. It pulls missing images. Every resource on the host must depend on it.
 */
export class DockerHost extends KitResource {
  static readonly __pulumiType = "quorumkit:docker:DockerHost";
  static readonly get: Get<DockerHost, DockerHostArgs> = createGetter(DockerHost);
  static override readonly isInstance = createInstanceCheck<DockerHost>(DockerHost.__pulumiType);

  declare readonly dockerHost: pulumi.Output<string>;
  /** The daemon's current image ids, by name. In a preview, images that are not yet pulled are missing. */
  declare readonly imageIds: pulumi.Output<Record<string, string> | undefined>;

  constructor(name: string, args: DockerHostArgs, opts?: pulumi.CustomResourceOptions) {
    super(DockerHost.__pulumiType, name, { imageIds: undefined, ...args }, opts);
  }
}

/** Arguments of {@link ServiceFiles}. */
export interface ServiceFilesArgs {
  /** Absolute host path that is mounted into the container. It identifies the resource. */
  directory: pulumi.Input<string>;
  /** File contents by name. A name may include folders. */
  files: pulumi.Input<Record<string, string>>;
  /** Like `files`, for secret contents. */
  secretFiles?: pulumi.Input<Record<string, string> | undefined>;
  /**
   * Host files that the container reads, keyed by the names of their copies in `<directory>.copies`. If a file changes, the
   * next update rewrites its copy in place and notifies the container.
   */
  copies?: pulumi.Input<Record<string, string> | undefined>;
  /**
   * The container user that owns the files, if root writes them. If unset, that user can still read them, and the parent
   * directory is closed to other users of this host.
   */
  owner?: pulumi.Input<{ uid: number; gid: number }>;
  /** Name of the container that reads them. */
  container: pulumi.Input<string>;
  /** Docker endpoint, as in DOCKER_HOST. */
  dockerHost: pulumi.Input<string>;
  /** How a running container reloads changed files. If unset, `checksum` replaces the container instead. */
  reload?: pulumi.Input<ServiceReload | undefined>;
}

/** Writes the files that a container reads. The next update restores files that were changed or removed. */
export class ServiceFiles extends KitResource {
  static readonly __pulumiType = "quorumkit:docker:ServiceFiles";
  static readonly get: Get<ServiceFiles, ServiceFilesArgs> = createGetter(ServiceFiles);
  static override readonly isInstance = createInstanceCheck<ServiceFiles>(ServiceFiles.__pulumiType);

  declare readonly directory: pulumi.Output<string>;
  /** Changes with the file contents. It is salted and reveals nothing about secrets. */
  declare readonly checksum: pulumi.Output<string>;

  constructor(name: string, args: ServiceFilesArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { checksum: undefined, salt: undefined };
    super(ServiceFiles.__pulumiType, name, { ...outputs, ...args }, opts, ["secretFiles", "salt"]);
  }
}

/** Arguments of {@link ServiceReady}. */
export interface ServiceReadyArgs {
  /** Name of the container. It identifies the resource. */
  container: pulumi.Input<string>;
  /** Id of the container. A new id triggers a new wait. */
  containerId: pulumi.Input<string>;
  /** Docker endpoint, as in DOCKER_HOST. */
  dockerHost: pulumi.Input<string>;
  /** How long to wait. Default: `90s`. */
  startTimeout?: pulumi.Input<string>;
}

/**
 * Waits until a container's health check passes. The next update starts a stopped container. The container's own `wait` is
 * not used: it reports no reason, and in 2022 releases a timeout crashes the plugin with a nil pointer.
 */
export class ServiceReady extends KitResource {
  static readonly __pulumiType = "quorumkit:docker:ServiceReady";
  static readonly get: Get<ServiceReady, ServiceReadyArgs> = createGetter(ServiceReady);
  static override readonly isInstance = createInstanceCheck<ServiceReady>(ServiceReady.__pulumiType);

  /** `healthy`, or `unhealthy` if a refresh detected a failure. */
  declare readonly status: pulumi.Output<"healthy" | "unhealthy">;

  constructor(name: string, args: ServiceReadyArgs, opts?: pulumi.CustomResourceOptions) {
    super(ServiceReady.__pulumiType, name, { status: undefined, ...args }, opts);
  }
}
