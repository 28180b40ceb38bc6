/** The global stack, which connects the regions: buckets and DNS records, and nothing inside their clusters. */
import * as pulumi from "@pulumi/pulumi";
import type { StackArgs } from "@quorumkit/components";

/** Creates its resources and returns the stack outputs. */
export async function createGlobalStack(name: string, args: StackArgs): Promise<Record<string, unknown>> {
  // Only this stack loads @pulumi/aws or needs it installed.
  const { joinRegions } = await import("@quorumkit/components/aws").catch((error: unknown) => {
    if (!(error instanceof Error && error.message.includes("Cannot find package '@pulumi/aws'"))) throw error;
    throw new pulumi.RunError("the global stack requires the package @pulumi/aws, which is not installed: run npm ci");
  });
  return { ...(await joinRegions(name, args)) };
}
