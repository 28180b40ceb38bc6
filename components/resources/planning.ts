/** From the args of a component to its plan: at once where everything is known, else as soon as it is. */
import * as pulumi from "@pulumi/pulumi";
import type { Validation } from "@quorumkit/schema";
import { openPlan } from "./cluster-component.ts";
import { ClusterPlace } from "./host/cluster.ts";
import { checkOverrides, overrideProblem } from "../plan/args/overrides.ts";
import { findOutputs, problemsError } from "../plan/args/problems.ts";
import { stateDirectory } from "./state-directory.ts";
import { argsPath } from "../plan/args/wire.ts";

/** What args mean. */
interface Planned<Plan> {
  /** The plan where it is known beforehand. */
  known: Plan | undefined;
  plan: pulumi.Output<Plan>;
}

/**
 * Plans. Throws one `pulumi.InputPropertiesError` with every problem; where args hold Outputs the check runs as soon as
 * they are known. The plan is secret only where a secret can't be told apart in it.
 */
export function planArgs<Plan>(
  component: pulumi.ComponentResource,
  subject: string,
  args: object,
  check: (args: Record<string, unknown>) => Validation<Plan>,
): Planned<Plan> {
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
  return { known, plan: openPlan(component, args, plan as pulumi.Output<Plan>) };
}

/** Makes the place of a cluster. `directory` is the one that it gets if it has none. */
export function createPlace(
  component: pulumi.ComponentResource,
  name: string,
  cluster: string,
  directory = stateDirectory(pulumi.getProject(), pulumi.getStack(), name),
): ClusterPlace {
  const stack = `${pulumi.getProject()}/${pulumi.getStack()}`;
  return new ClusterPlace(`${name}-place`, { cluster, directory, stack, origin: stack }, { parent: component });
}

/**
 * Plans a cluster that has files on this machine, see {@link planArgs}. The args are checked for the place of a new one;
 * where it has another already, the plan is made again for that.
 */
export function planInPlace<Plan>(
  { component, name, subject }: { component: pulumi.ComponentResource; name: string; subject: string },
  args: { readonly name: string },
  check: (args: Record<string, unknown>, directory: string) => Validation<Plan>,
): Planned<Plan> & { place: ClusterPlace } {
  const assumed = stateDirectory(pulumi.getProject(), pulumi.getStack(), name);
  let resolved: Record<string, unknown> = {};
  const { known, plan } = planArgs(component, subject, args, (value) => {
    resolved = value;
    return check(value, assumed);
  });
  const place = createPlace(component, name, args.name, assumed);
  const placed = pulumi.all([plan as pulumi.Output<unknown>, place.directory]).apply(([planned, directory]) => {
    if (directory === assumed) return planned;
    const { value, errors } = check(resolved, directory);
    if (value === undefined) throw problemsError(subject, errors, argsPath);
    return value;
  });
  return { known, plan: placed as pulumi.Output<Plan>, place };
}

/** Throws where overrides, which may come from a stack file, don't have their form. */
export function requireOverrides(subject: string, overrides: unknown, children: readonly string[]): void {
  const problems = checkOverrides(overrides, children).map(({ path, message }) => overrideProblem(path, message));
  if (problems.length > 0) throw problemsError(subject, problems, ({ path }) => path);
}
