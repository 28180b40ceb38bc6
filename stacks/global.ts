/** The stack that joins the regions: buckets and records, and nothing inside any of their clusters. */
import * as pulumi from "@pulumi/pulumi";
import type { StackArgs } from "@quorumkit/components";

/** Makes it; returns the outputs of the stack. */
export async function makeGlobal(name: string, args: StackArgs): Promise<Record<string, unknown>> {
  // Only this stack loads @pulumi/aws, or needs it to be installed.
  const { joinRegions } = await import("@quorumkit/components/aws").catch((error: unknown) => {
    if (!(error instanceof Error && error.message.includes("Cannot find package '@pulumi/aws'"))) throw error;
    throw new pulumi.RunError("the global stack needs the package @pulumi/aws, which isn't installed: run npm ci");
  });
  return { ...(await joinRegions(name, args)) };
}
