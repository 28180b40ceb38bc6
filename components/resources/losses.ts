/** What every preview tells of the losses that a cluster bears. */
import * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, readClusterArgs } from "@quorumkit/schema";
import { planLosses } from "../plan/planner/planner.ts";
import { describeLosses } from "../plan/planner/table.ts";

/** Prints the planner's table, in previews alone. It goes by the args: the plan of a region has only that region's part. */
export function tellLosses(kind: ClusterSpec["target"]["kind"], args: object, component?: pulumi.Resource): void {
  if (!pulumi.runtime.isDryRun()) return;
  const resolved: pulumi.Output<unknown> = pulumi.output<unknown>(args);
  resolved.apply((known) => {
    const { value: spec } = readClusterArgs(known);
    if (spec !== undefined) void pulumi.log.info(describeLosses(planLosses(spec, kind)).join("\n"), component);
  });
}
