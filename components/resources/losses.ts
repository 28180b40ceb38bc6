/** Logs in every preview which failures the cluster tolerates. */
import * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, readClusterArgs } from "@quorumkit/schema";
import { planLosses } from "../plan/planner/planner.ts";
import { describeLosses } from "../plan/planner/table.ts";

/** Logs the failure planner's table, in previews only. It uses the args, because a region's plan covers only that region. */
export function logFailureImpact(kind: ClusterSpec["target"]["kind"], args: object, component?: pulumi.Resource): void {
  if (!pulumi.runtime.isDryRun()) return;
  const resolved: pulumi.Output<unknown> = pulumi.output<unknown>(args);
  resolved.apply((known) => {
    const { value: spec } = readClusterArgs(known);
    if (spec !== undefined) void pulumi.log.info(describeLosses(planLosses(spec, kind)).join("\n"), component);
  });
}
