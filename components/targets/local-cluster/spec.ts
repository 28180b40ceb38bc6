/** Validates and plans the args of a LocalCluster. Reports all errors at once, and warnings separately. Pure. */
import type * as pulumi from "@pulumi/pulumi";
import {
  type ClusterSpec,
  clusterSpecSchema,
  listPaths,
  type Problem,
  readClusterArgs,
  type Validation,
} from "@quorumkit/schema";
import type { ClusterArgs } from "../../generated/args.ts";
import type { Override } from "../../plan/args/overrides.ts";
import { optionAt } from "../../plan/args/wire.ts";
import { backupPasswordFile } from "../../plan/backups.ts";
import { clusterProblems, configProblems, getClusterCredentialFiles } from "../../plan/clustered.ts";
import type { NodePlacement, Placement } from "../../plan/derive.ts";
import { type Endpoint, portsConflict, toConnectHost } from "../../plan/endpoints.ts";
import { type DirectoryConstraint, withUsableDirectories } from "../../plan/optional-directories.ts";
import { sidecarProblems } from "../../plan/sidecar-problems.ts";
import { type Plan, planCluster } from "../../plan/plan.ts";

/** Children whose args can be overridden. An override of `process` applies to every node. */
export const childNames = [
  "token",
  "admin-token",
  "backup-password",
  "certificates",
  "leader",
  "process",
  "members",
] as const;

/** The name of a child. */
export type ChildName = (typeof childNames)[number];

/** The spec of a cluster of local processes, and overrides for its resources. */
export interface LocalClusterArgs extends ClusterArgs {
  /** Overrides for the arguments of child resources, by child name. In a stack file, use `quorumkit:overrides`. */
  overrides?: Partial<Record<ChildName, Override>>;
  /** The directory of the node runtime package. Default: the runtime that is installed in the project. */
  runtime?: pulumi.Input<string>;
}

export interface LocalClusterPlan {
  spec: ClusterSpec;
  plan: Plan;
}

const unshared: DirectoryConstraint = {
  allows: (_path, { members }) => members < 2,
  reason: "all nodes on this host would share it",
  want: "no value, or members: 1",
};

/**
 * Validates the args (camelCase, all Outputs resolved) and plans the nodes. Each node gets `<directory>/<id>` for its config
 * and files, and for its data unless the args set a data directory.
 */
export function planLocalCluster(
  args: Readonly<Record<string, unknown>>,
  directory: string,
): Validation<LocalClusterPlan> {
  const { value: spec, errors, warnings } = withUsableDirectories(readClusterArgs(args, "local-cluster"), unshared);
  if (spec === undefined) return { value: undefined, errors, warnings };
  const problems = [...errors, ...clusterProblems(spec), ...sidecarProblems(spec), ...sharedPathProblems(spec)];
  if (problems.length > 0) return { value: undefined, errors: problems, warnings };
  const plan = planCluster(spec, localPlacement(spec, args, directory));
  const further = [...configProblems(plan), ...findPortCollisions(plan, spec.target.localCluster.portStep)];
  if (further.length > 0) return { value: undefined, errors: further, warnings };
  return { value: { spec, plan }, errors: [], warnings };
}

export function nodeDirectory(directory: string, id: string): string {
  return `${directory}/${id}`;
}

function localPlacement(spec: ClusterSpec, args: Readonly<Record<string, unknown>>, directory: string): Placement {
  const { portStep } = spec.target.localCluster;
  const chosen = optionAt(args, "storage.data_dir");
  const recovery = spec.members > 1 ? spec.recovery.dir : undefined;
  return {
    of: ({ id }, position): NodePlacement => {
      const home = nodeDirectory(directory, id);
      return {
        address: toConnectHost(spec.api.host),
        portShift: position * portStep,
        dataDirectory: typeof chosen === "string" ? `${chosen}/${id}` : `${home}/data`,
        ...(recovery === undefined ? {} : { recoveryDirectory: `${recovery}/${id}` }),
        ...getClusterCredentialFiles(spec, home, spec.p2p.tls.enabled),
        // All members share one folder, because any of them may lead and take backups.
        backups: { passwordFile: `${home}/${backupPasswordFile}`, path: `${directory}/backups` },
        sidecar: "process",
      };
    },
  };
}

/** Nodes on one host cannot share writable paths. recovery.dir is exempt, because each node gets a subdirectory. */
function sharedPathProblems(spec: ClusterSpec): Problem[] {
  if (spec.members < 2) return [];
  const shared = listPaths(clusterSpecSchema, spec, "writes").filter(({ option }) => option !== "recovery.dir");
  return shared.map(({ option, path }) => ({
    severity: "error",
    path: option,
    message: `${option} is a single path, which all ${spec.members} nodes on this host would share`,
    got: path,
    want: "no value, or members: 1",
    rule: "local-cluster-shares-no-file",
  }));
}

/** Finds port conflicts between nodes. Reports each pair of options once, for the first two nodes affected. */
export function findPortCollisions({ nodes }: Plan, portStep: number): Problem[] {
  const listeners = nodes.flatMap(({ id, endpoints }) => endpoints.map((endpoint) => ({ id, endpoint })));
  const found = new Map<string, Problem>();
  for (const [index, later] of listeners.entries()) {
    for (const earlier of listeners.slice(0, index)) {
      // The schema rules check conflicts within one node.
      if (earlier.id === later.id || !portsConflict(earlier.endpoint, later.endpoint)) continue;
      const options = [earlier.endpoint.option, later.endpoint.option].sort().join(" ");
      if (!found.has(options)) found.set(options, collisionProblem(earlier, later, portStep));
    }
  }
  return [...found.values()];
}

interface Listener {
  id: string;
  endpoint: Endpoint;
}

function collisionProblem(earlier: Listener, later: Listener, portStep: number): Problem {
  return {
    severity: "error",
    path: "target.local_cluster.port_step",
    message:
      `with a port_step of ${portStep}, ${later.endpoint.option} of ${later.id} is port ${later.endpoint.port}, ` +
      `which conflicts with ${earlier.endpoint.option} of ${earlier.id}`,
    want: `a different port_step, or different ports for ${earlier.endpoint.option} and ${later.endpoint.option}`,
    rule: "local-cluster-ports-differ",
  };
}
