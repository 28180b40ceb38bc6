/** Validates and plans the args of a SingleNode. Reports all errors at once, and warnings separately. Pure. */
import type * as pulumi from "@pulumi/pulumi";
import {
  type ClusterSpec,
  isLoopback,
  isMap,
  getNetworkExposure,
  type Problem,
  readClusterArgs,
  type Validation,
} from "@quorumkit/schema";
import type { ClusterArgs } from "../../generated/args.ts";
import type { Override } from "../../plan/args/overrides.ts";
import { optionAt } from "../../plan/args/wire.ts";
import { type Listener, getNodeListeners } from "../../plan/access.ts";
import { backupPasswordFile } from "../../plan/backups.ts";
import { getCredentialFiles } from "../../plan/clustered.ts";
import type { NodePlacement, Placement } from "../../plan/derive.ts";
import type { Endpoint } from "../../plan/endpoints.ts";
import { dockerHostProblems } from "../../plan/docker-host.ts";
import { fileInDataDirectory, onDataVolume, withUsableDirectories } from "../../plan/optional-directories.ts";
import { sidecarProblems } from "../../plan/sidecar-problems.ts";
import { formatNodeId, type Plan, planCluster, type PlannedNode } from "../../plan/plan.ts";
import { unitConfigDirectory } from "../../plan/systemd-unit.ts";
import { privateTmpWarnings } from "../../plan/unit-sandbox.ts";
import { configDirectory, dataDirectory } from "../../resources/containers.ts";

/** Children whose args can be overridden. `target.singleNode.runOn` determines which exist. */
export const childNames = [
  "admin-token",
  "backup-password",
  "certificates",
  "host",
  "process",
  "image",
  "network",
  "volume",
  "config",
  "container",
  "ready",
  "unit",
] as const;

/** The name of a child resource. */
export type ChildName = (typeof childNames)[number];

/** The spec of a single-node cluster, and overrides for its resources. */
export interface SingleNodeArgs extends ClusterArgs {
  /** Overrides for the arguments of child resources, by child name. In a stack file, use `quorumkit:overrides`. */
  overrides?: Partial<Record<ChildName, Override>>;
  /** The directory of the node runtime package. Default: the runtime that is installed in the project. */
  runtime?: pulumi.Input<string>;
}

export interface SingleNodePlan {
  spec: ClusterSpec;
  plan: Plan;
  node: PlannedNode;
}

/**
 * Validates the args (camelCase, all Outputs resolved) and plans the node. `directory` is for its local files. On a remote
 * host, the schema determines the paths.
 */
export function planSingleNode(args: Readonly<Record<string, unknown>>, directory = ""): Validation<SingleNodePlan> {
  const read = readClusterArgs(withDataDirectory(args, `${directory}/data`), "single-node");
  const constraints = { container: onDataVolume, systemd: fileInDataDirectory, process: undefined };
  const constraint = constraints[read.value?.target.singleNode.runOn ?? "process"];
  const { value: spec, errors, warnings } = constraint === undefined ? read : withUsableDirectories(read, constraint);
  const found = spec === undefined ? [] : [...countProblems(spec), ...dockerProblems(spec), ...sidecarProblems(spec)];
  const problems = [...errors, ...found];
  if (spec === undefined || problems.length > 0) return { value: undefined, errors: problems, warnings };
  const plan = planCluster(spec, singleNodePlacement(spec, directory));
  const [node] = plan.nodes;
  if (node === undefined) throw new Error("the plan has no nodes");
  const unitWarnings = spec.target.singleNode.runOn === "systemd" ? privateTmpWarnings(spec) : [];
  return { value: { spec, plan, node }, errors: [], warnings: [...warnings, ...unitWarnings] };
}

/** `directory` contains the node's local files. */
function singleNodePlacement(spec: ClusterSpec, directory: string): Placement {
  const files = (folder: string): NodePlacement => ({
    ...getCredentialFiles(spec, folder, spec.p2p.tls.enabled),
    backups: { passwordFile: `${folder}/${backupPasswordFile}` },
  });
  switch (spec.target.singleNode.runOn) {
    case "container":
      return {
        listenAddress: "0.0.0.0",
        names: getNetworkExposure(spec) === "machine" ? [formatNodeId(spec.name, "member", 1)] : undefined,
        of: () => ({ dataDirectory, ...files(configDirectory) }),
      };
    case "systemd":
      return { of: ({ id }) => ({ sidecar: "process", ...files(unitConfigDirectory(id)) }) };
    case "process":
      return { of: () => ({ sidecar: "process", ...files(directory) }) };
  }
}

function withDataDirectory(args: Readonly<Record<string, unknown>>, directory: string): object {
  const { storage } = args;
  const runOn = optionAt(args, "target.single_node.run_on") ?? "process";
  if (runOn !== "process" || optionAt(args, "storage.data_dir") !== undefined) return args;
  // Leave a storage section that is not a map for validation to reject.
  return storage === undefined || isMap(storage) ? { ...args, storage: { ...storage, dataDir: directory } } : args;
}

function dockerProblems({ target: { singleNode } }: ClusterSpec): Problem[] {
  if (singleNode.runOn !== "container") return [];
  const option = "target.single_node.container.docker_host";
  return dockerHostProblems(option, singleNode.container.dockerHost, "; for a remote host, use run_on: systemd");
}

function countProblems(spec: ClusterSpec): Problem[] {
  const wants = { members: 1, gateways: 0 } as const;
  return (["members", "gateways"] as const)
    .filter((name) => spec[name] !== wants[name])
    .map((name) => ({
      severity: "error",
      path: name,
      message: `${name} must be ${wants[name]} if target.kind is single-node, got ${spec[name]}`,
      got: spec[name],
      want: String(wants[name]),
      rule: "single-node-is-one-node",
    }));
}

/**
 * Returns the address on which a port is exposed. A container exposes only the API, and metrics as the spec sets, beyond its
 * host, because nothing else requires a credential.
 */
export function getPublishHost({ api, monitoring, target }: ClusterSpec, purpose: Endpoint["purpose"] = "api"): string {
  const { runOn, container, systemd } = target.singleNode;
  if (runOn !== "container") return runOn === "systemd" && !isLoopback(api.host) ? systemd.host : api.host;
  const { publishAddress } = container;
  if (isLoopback(publishAddress) || purpose === "api" || purpose === "api-tls") return publishAddress;
  return purpose === "metrics" ? (monitoring.metricsHost ?? publishAddress) : "127.0.0.1";
}

export function getSingleNodeListeners({ spec, node }: SingleNodePlan): Listener[] {
  const isContainer = spec.target.singleNode.runOn === "container";
  return getNodeListeners([node], ({ purpose, host }) => (isContainer ? getPublishHost(spec, purpose) : host));
}
