/** Docker resources: the host preflight check, and the files and readiness of service containers. */
import type * as pulumi from "@pulumi/pulumi";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";
import type { dockerHostInputs, serviceFilesInputs, serviceReadyInputs } from "./inputs/docker.ts";

/** Arguments of {@link DockerHost}. */
export interface DockerHostArgs extends Omit<
  ResourceArgs<typeof dockerHostInputs, "subnet" | "providerContext">,
  "provider"
> {
  /** Its host may be an Output. */
  provider?: pulumi.Input<{ host?: pulumi.Input<string | undefined> }>;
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
export type ServiceFilesArgs = ResourceArgs<typeof serviceFilesInputs, "secretFiles" | "copies" | "reload">;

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
export type ServiceReadyArgs = ResourceArgs<typeof serviceReadyInputs>;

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
