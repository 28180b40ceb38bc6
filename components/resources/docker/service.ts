/** Runs a service as a Docker container, with its image, volumes and files. */
import type * as docker from "@pulumi/docker";
import type * as pulumi from "@pulumi/pulumi";
import type { PlannedService } from "../../plan/service.ts";
import { override } from "../children.ts";
import { type ServiceFiles, ServiceReady, type ServiceReadyArgs } from "../host/docker.ts";
import { containerChecksum, createContainer, createImage } from "./container.ts";
import { createFiles, createVolumes, getReplaceTriggers } from "./files.ts";
import { getDockerName } from "./host.ts";
import type { ClusterContext, ProvidedContents, ServiceShape } from "./context.ts";

export interface ServiceContext extends ClusterContext {
  shape: ServiceShape;
  service: pulumi.Output<PlannedService>;
  /** File contents that are not in the plan. */
  provided?: ProvidedContents;
  /** The readiness resources of the services in the plan's `after`. */
  dependsOn?: readonly pulumi.Input<pulumi.Resource>[];
  /** Resources whose replacement replaces the container, in addition to its volumes and network. */
  replaceWith?: pulumi.Resource[];
  /** Its index in the plan; see a container's `position`. Default: 0. */
  position?: number;
}

export interface ServiceChildren {
  image: docker.RemoteImage;
  /** In plan order. */
  volumes: docker.Volume[];
  /** One per directory, in plan order. */
  files: ServiceFiles[];
  container: docker.Container;
  /** Completes once the container is healthy. Later services depend on it. */
  ready: ServiceReady;
}

/**
 * Creates the container, volumes and files of a non-node service, and waits until it is healthy. Changed files are reloaded
 * if the plan specifies how. A changed checksum replaces the container.
 */
export function createService(context: ServiceContext): ServiceChildren {
  const { host, shape, service, provided = {}, dependsOn = [], position = 0, startTimeout, replaceWith = [] } = context;
  const { name, directories: paths } = shape;
  const image = createImage(context, name, service);
  const volumes = createVolumes(context, shape);
  const mounted = paths.map((path) => ({ path, resource: createFiles(context, name, path, service, provided) }));
  const files = mounted.map(({ resource }) => resource);
  const checksum = containerChecksum(context, shape.kind, { service, image, files: mounted });
  const spec = { name, service, image, volumes, paths, checksum, position };
  const container = createContainer(context, shape.kind, spec, {
    dependsOn: [...files, ...dependsOn],
    replaceWith: [...getReplaceTriggers(context, shape, volumes), ...replaceWith],
  });
  const readyArgs: ServiceReadyArgs = {
    container: getDockerName(context.placement, name),
    containerId: container.id,
    dockerHost: host.dockerHost,
    startTimeout,
  };
  const ready = new ServiceReady(
    `${context.name}-${name}-ready`,
    override(context, "ready", readyArgs, ["container", "containerId", "dockerHost"]),
    { parent: context.component, dependsOn: [container] },
  );
  return { image, volumes, files, container, ready };
}
