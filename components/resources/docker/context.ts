/** Shared types for a cluster's Docker resources. Plans import this file too, so it loads no SDK. */
import type * as docker from "@pulumi/docker";
import type * as pulumi from "@pulumi/pulumi";
import { engines } from "@quorumkit/schema/internal/workloads.ts";
import type { PlannedService } from "../../plan/service.ts";
import type { Parent } from "../children.ts";
import type { PlacementOutputs } from "../host/cluster.ts";
import type { DockerHost } from "../host/docker.ts";

/**
 * Children whose args can be overridden. A service kind refers to that service's container. An override of `node`, `image`,
 * `volume`, `files`, `config` or `ready` applies to every such child.
 */
export const dockerChildNames = [
  "host",
  "network",
  "image",
  "volume",
  "files",
  "config",
  "ready",
  "leader",
  "node",
  ...engines.map(({ kind }) => kind),
  "load-balancer",
  "prometheus",
  "alertmanager",
  "grafana",
  "node-exporter",
  "nginx-exporter",
] as const;

export type DockerChildName = (typeof dockerChildNames)[number];

/** A checked Docker host. Every resource on the host depends on the check. */
export interface Host {
  check: DockerHost;
  provider: docker.Provider;
  /** As in DOCKER_HOST. */
  dockerHost: pulumi.Input<string>;
}

/** The fields that determine a service's resources, and that therefore cannot be Outputs. */
export interface ServiceShape {
  name: string;
  kind: PlannedService["kind"];
  /** Mount paths of the service's file directories. */
  directories: readonly string[];
  /** The volumes that the service itself creates. */
  volumes: readonly { name: string; keep: boolean }[];
}

export function getServiceShape({ name, kind, files, volumes }: PlannedService): ServiceShape {
  return {
    name,
    kind,
    directories: files.map(({ directory }) => directory),
    volumes: volumes
      .filter(({ shared }) => shared !== true)
      .map((volume) => ({ name: volume.name, keep: volume.keep })),
  };
}

export interface ClusterContext extends Parent<DockerChildName> {
  host: Host;
  /** What must succeed before anything of the cluster is created or overwritten. */
  checks?: readonly pulumi.Resource[];
  network: docker.Network;
  /** Name of the cluster. */
  cluster: pulumi.Input<string>;
  /** Its directory contains the files that containers read, in one subdirectory per service. */
  placement: PlacementOutputs;
  /** How long a container may take to become healthy, or a node to become ready. */
  startTimeout: pulumi.Input<string>;
}

/** Secret file contents that are generated at deployment, keyed by a file's `from`. */
export type ProvidedContents = Readonly<Record<string, pulumi.Input<string>>>;
