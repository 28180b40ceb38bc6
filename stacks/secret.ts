/** The secret that regions share is never committed with the examples: a preview does without, an update doesn't. */
import * as pulumi from "@pulumi/pulumi";
import type { StackArgs } from "@quorumkit/components";

/** The args of a region, with a stand-in where a preview has no `regions.secret`. */
export function withRegionsSecret(args: StackArgs): StackArgs {
  const { regions } = args;
  if (regions?.mode === undefined || regions.secret !== undefined) return args;
  const fix =
    "Fix: draw one for all regions (openssl rand -hex 32), keep it, and give it to the stack of each: " +
    `pulumi config set --stack ${pulumi.getStack()} --secret --path 'quorumkit:cluster.regions.secret'`;
  if (!pulumi.runtime.isDryRun()) throw new pulumi.RunError(`regions.secret is not set, so nothing was made. ${fix}`);
  void pulumi.log.warn(`regions.secret is not set: this preview has a stand-in, and an update is refused. ${fix}`);
  return { ...args, regions: { ...regions, secret: pulumi.secret("a-stand-in-that-only-previews-have") } };
}
