/** Rejects changes to the `migrate` options that select resources. No node config contains them, so no node can. */
import type * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, wirePath } from "@quorumkit/schema";
import { getWorkload, isDeployed } from "@quorumkit/schema/internal/workloads.ts";
import { moveAdvice } from "../plan/move-advice.ts";
import { FixedOptions } from "./host/cloud.ts";

/** Creates nothing if the cluster has no such option. `values` are those of the target. */
export function fixOptions(
  component: pulumi.ComponentResource,
  name: string,
  system: ClusterSpec["system"],
  plan: pulumi.Output<{ spec: ClusterSpec }>,
  values?: Record<string, string>,
): void {
  const { engine } = getWorkload(system);
  const all =
    engine === undefined
      ? values
      : plan.apply(({ spec }) => ({
          ...values,
          [wirePath([engine.options.deployment, "placement"])]: isDeployed(engine, spec) ? "beside" : "external",
        }));
  // A target's own options change where the data is, so the cluster would start empty after a destroy.
  const way =
    values === undefined
      ? `${moveAdvice}, or run pulumi destroy (keeps the data unless keep_data is false) and then pulumi up.`
      : `${moveAdvice}.`;
  if (all !== undefined) new FixedOptions(`${name}-fixed`, { values: all, way }, { parent: component });
}
