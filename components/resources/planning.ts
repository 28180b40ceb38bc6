/** Turns a component's args into its plan: immediately if all args are plain, otherwise once they resolve. */
import * as pulumi from "@pulumi/pulumi";
import type { Validation } from "@quorumkit/schema";
import { checkOverrides, overrideProblem } from "../plan/args/overrides.ts";
import { findOutputs, problemsError } from "../plan/args/problems.ts";
import { argsPath } from "../plan/args/wire.ts";
import { unsecretPlan } from "./cluster-component.ts";
import { ClusterPlacement } from "./host/cluster.ts";
import { stateDirectory } from "./state-directory.ts";

interface PlanResult<Plan> {
  /** The plan, if all args are plain. */
  known: Plan | undefined;
  plan: pulumi.Output<Plan>;
}

/**
 * Throws one `pulumi.InputPropertiesError` with all problems. If the args contain Outputs, validation runs once they
 * resolve. The plan is secret only if it contains a secret that cannot be tracked.
 */
export function planArgs<Plan>(
  component: pulumi.ComponentResource,
  subject: string,
  args: object,
  check: (args: Record<string, unknown>) => Validation<Plan>,
): PlanResult<Plan> {
  const accept = (value: unknown): Plan => {
    const { value: plan, errors, warnings } = check(value as Record<string, unknown>);
    for (const warning of warnings) void pulumi.log.warn(`${argsPath(warning)}: ${warning.message}`, component);
    if (plan === undefined) throw problemsError(subject, errors, argsPath);
    return plan;
  };
  const outputs = findOutputs(args);
  const known = outputs.length === 0 ? accept(args) : undefined;
  const resolved: pulumi.Output<unknown> = pulumi.output<unknown>(known ?? args);
  if (known !== undefined) return { known, plan: resolved as pulumi.Output<Plan> };
  const plan: pulumi.Output<unknown> = resolved.apply(accept);
  return { known, plan: unsecretPlan(component, args, plan as pulumi.Output<Plan>) };
}

/** Creates a cluster's ClusterPlacement. `directory` is used if the cluster has none yet. */
export function createPlacement(
  component: pulumi.ComponentResource,
  name: string,
  cluster: string,
  directory = stateDirectory(pulumi.getProject(), pulumi.getStack(), name),
): ClusterPlacement {
  const stack = `${pulumi.getProject()}/${pulumi.getStack()}`;
  return new ClusterPlacement(`${name}-place`, { cluster, directory, stack, origin: stack }, { parent: component });
}

/**
 * Like {@link planArgs}, for a cluster with local files. Validates with the default directory, and plans again if the
 * cluster already has a different one.
 */
export function planWithPlacement<Plan>(
  { component, name, subject }: { component: pulumi.ComponentResource; name: string; subject: string },
  args: { readonly name: string },
  check: (args: Record<string, unknown>, directory: string) => Validation<Plan>,
): PlanResult<Plan> & { placement: ClusterPlacement } {
  const assumed = stateDirectory(pulumi.getProject(), pulumi.getStack(), name);
  let resolved: Record<string, unknown> = {};
  const { known, plan } = planArgs(component, subject, args, (value) => {
    resolved = value;
    return check(value, assumed);
  });
  const placement = createPlacement(component, name, args.name, assumed);
  const placed = pulumi.all([plan as pulumi.Output<unknown>, placement.directory]).apply(([planned, directory]) => {
    if (directory === assumed) return planned;
    const { value, errors } = check(resolved, directory);
    if (value === undefined) throw problemsError(subject, errors, argsPath);
    return value;
  });
  return { known, plan: placed as pulumi.Output<Plan>, placement };
}

/** Throws if the overrides, which may come from a stack file, are malformed. */
export function requireOverrides(subject: string, overrides: unknown, children: readonly string[]): void {
  const problems = checkOverrides(overrides, children).map(({ path, message }) => overrideProblem(path, message));
  if (problems.length > 0) throw problemsError(subject, problems, ({ path }) => path);
}
