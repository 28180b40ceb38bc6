/** Runs `quorumkit reboot`. */
import { parseDuration } from "@quorumkit/schema";
import { createTerminalOperator, withInterrupt } from "../operator.ts";
import type { CliContext } from "../options.ts";
import { type ClusterSelector, exportStack } from "../recover/open-cluster.ts";
import { createHostDriver } from "./driver.ts";
import { rebootHosts } from "./procedure.ts";
import { findHostCluster } from "./stack-state.ts";

export interface RebootOptions extends ClusterSelector {
  host?: string[];
  command?: string;
  timeout: string;
  yes: boolean;
}

export function rebootCommand(options: RebootOptions, context: CliContext): Promise<void> {
  return withInterrupt(async (signal) => {
    const cluster = findHostCluster(await exportStack(context.directory, options.stack), options.cluster);
    const operator = createTerminalOperator(options, context, signal);
    const driver = createHostDriver(cluster, { timeout: parseDuration(options.timeout), signal }, operator.log);
    await rebootHosts(cluster.hosts, { names: options.host, command: options.command, signal }, driver, operator);
  });
}
