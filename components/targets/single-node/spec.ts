/** From the args of a component to a plan: all problems at once, warnings apart. Pure. */
import type * as pulumi from "@pulumi/pulumi";
import {
  type ClusterSpec,
  isLoopback,
  isMap,
  reachOf,
  type Problem,
  readClusterArgs,
  type Validation,
} from "@quorumkit/schema";
import type { ClusterArgs } from "../../generated/args.ts";
import type { Override } from "../../plan/args/overrides.ts";
import { optionAt } from "../../plan/args/wire.ts";
import { type Opening, openingsOfNodes } from "../../plan/access.ts";
import { backupPasswordFile } from "../../plan/backups.ts";
import { keyFiles } from "../../plan/clustered.ts";
import type { NodePlace, Place } from "../../plan/derive.ts";
import type { Endpoint } from "../../plan/endpoints.ts";
import { dockerHostProblems } from "../../plan/docker-host.ts";
import { sidecarProblems } from "../../plan/sidecar-problems.ts";
import { nodeIdOf, type Plan, planCluster, type PlannedNode } from "../../plan/plan.ts";
import { unitConfigDirectory } from "../../plan/systemd-unit.ts";
import { configDirectory, dataDirectory } from "../../resources/containers.ts";

/** Children whose arguments can be overridden; which of them exist depends on `target.singleNode.runOn`. */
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

/** The name of a child. */
export type ChildName = (typeof childNames)[number];

/** A cluster of one node, and how its resources are to differ from what the kit makes. */
export interface SingleNodeArgs extends ClusterArgs {
  /** Changes of the arguments of children, by the name of the child; plain values, so that stack files can hold them. */
  overrides?: Partial<Record<ChildName, Override>>;
  /** Directory of the package @quorumkit/node-runtime. Default: the one that the project has installed. */
  runtime?: pulumi.Input<string>;
}

/** What a spec means for this target. */
export interface SingleNodePlan {
  spec: ClusterSpec;
  plan: Plan;
  node: PlannedNode;
}

/**
 * Checks args (names of the schema, every Output resolved) and plans the one node. `directory` is that of its files on
 * this machine; on another host they are where the schema says.
 */
export function planSingleNode(args: Readonly<Record<string, unknown>>, directory = ""): Validation<SingleNodePlan> {
  const { value: spec, errors, warnings } = readClusterArgs(withDataDirectory(args, `${directory}/data`));
  const found = spec === undefined ? [] : [...countProblems(spec), ...dockerProblems(spec), ...sidecarProblems(spec)];
  const problems = [...errors, ...found];
  if (spec === undefined || problems.length > 0) return { value: undefined, errors: problems, warnings };
  const plan = planCluster(spec, placeOf(spec, directory));
  const [node] = plan.nodes;
  if (node === undefined) throw new Error("a plan without nodes");
  return { value: { spec, plan, node }, errors: [], warnings };
}

/** `directory` is that of the node's files on this machine. */
function placeOf(spec: ClusterSpec, directory: string): Place {
  const files = (beside: string): NodePlace => ({
    ...keyFiles(spec, beside, spec.p2p.tls.enabled),
    backups: { passwordFile: `${beside}/${backupPasswordFile}` },
  });
  switch (spec.target.singleNode.runOn) {
    case "container":
      return {
        listenAddress: "0.0.0.0",
        names: reachOf(spec) === "machine" ? [nodeIdOf(spec.name, "member", 1)] : undefined,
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
  // A storage section that is no map is left for validation to refuse.
  return storage === undefined || isMap(storage) ? { ...args, storage: { ...storage, dataDir: directory } } : args;
}

function dockerProblems({ target: { singleNode } }: ClusterSpec): Problem[] {
  if (singleNode.runOn !== "container") return [];
  const option = "target.single_node.container.docker_host";
  return dockerHostProblems(option, singleNode.container.dockerHost, "; for another host use run_on: systemd");
}

function countProblems(spec: ClusterSpec): Problem[] {
  const wants = { members: 1, gateways: 0 } as const;
  return (["members", "gateways"] as const)
    .filter((name) => spec[name] !== wants[name])
    .map((name) => ({
      severity: "error",
      path: name,
      message: `${name} must be ${wants[name]} where target.kind is single-node, got ${spec[name]}`,
      got: spec[name],
      want: String(wants[name]),
      rule: "single-node-is-one-node",
    }));
}

/**
 * The address that a port of the node has for others. Beyond a container's machine only the API is published, and metrics
 * where the spec says so: nothing else asks for a credential.
 */
export function publishedOn({ api, monitoring, target }: ClusterSpec, purpose: Endpoint["purpose"] = "api"): string {
  const { runOn, container, systemd } = target.singleNode;
  if (runOn !== "container") return runOn === "systemd" && !isLoopback(api.host) ? systemd.host : api.host;
  const { publishAddress } = container;
  if (isLoopback(publishAddress) || purpose === "api" || purpose === "api-tls") return publishAddress;
  return purpose === "metrics" ? (monitoring.metricsHost ?? publishAddress) : "127.0.0.1";
}

/** What others find of the node. */
export function openingsOf({ spec, node }: SingleNodePlan): Opening[] {
  const isContainer = spec.target.singleNode.runOn === "container";
  return openingsOfNodes([node], ({ purpose, host }) => (isContainer ? publishedOn(spec, purpose) : host));
}
