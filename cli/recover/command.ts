/** Runs a subcommand of `quorumkit recover`. */
import { parseDuration } from "@quorumkit/schema";
import { createTerminalOperator, type Operator, withInterrupt } from "../operator.ts";
import type { CliContext } from "../options.ts";
import { docsPath } from "../docs.ts";
import type { QuorumRequest } from "./decisions.ts";
import { diagnose } from "./diagnose.ts";
import { type ClusterHandle, probeCluster } from "./members.ts";
import { type ClusterSelector, openCluster } from "./open-cluster.ts";
import { recoverQuorum, replaceMembers, restartCluster, stopCluster } from "./procedures.ts";

export interface RecoverOptions extends ClusterSelector {
  timeout: string;
  yes?: boolean;
}

export type RecoverAction =
  | { name: "diagnose" | "restart" | "stop" }
  | ({ name: "quorum" } & QuorumRequest)
  | { name: "replace"; members: readonly string[] }
  | { name: "exec"; member: string; args: readonly string[] };

export function recoverCommand(action: RecoverAction, options: RecoverOptions, context: CliContext): Promise<void> {
  return withInterrupt(async (signal) => {
    try {
      const cluster = await openCluster(context.directory, options, {
        timeout: parseDuration(options.timeout),
        signal,
      });
      checkAction(action, cluster);
      await runAction(action, cluster, createTerminalOperator(options, context, signal), context);
    } catch (error) {
      throw signal.aborted
        ? new Error("interrupted. Run the same command again to continue.", { cause: error })
        : error;
    }
  });
}

function checkAction(action: RecoverAction, { deployed }: ClusterHandle): void {
  const ids = deployed.nodes.map(({ id }) => id);
  const named = "members" in action ? action.members : "member" in action ? [action.member] : [];
  const unknown = named.find((id) => id !== undefined && !ids.includes(id));
  if (unknown !== undefined) {
    throw new Error(`${deployed.cluster} has no member ${unknown}. Its members are ${ids.join(", ")}.`);
  }
  if (action.name !== "exec" && deployed.platform === "kubernetes" && (deployed.elsewhere?.length ?? 0) > 0) {
    throw new Error(
      `${deployed.cluster} has members in other regions, which this stack cannot stop or inspect. Only \`recover exec\` supports it.`,
    );
  }
  if ((action.name === "quorum" || action.name === "replace") && ids.length === 1) {
    throw new Error(
      `${deployed.cluster} has only one member. Restore a backup: ${docsPath("runbooks/procedures/complete-loss.md")}`,
    );
  }
}

async function runAction(
  action: RecoverAction,
  cluster: ClusterHandle,
  operator: Operator,
  { print, printError, exitWith }: CliContext,
): Promise<void> {
  switch (action.name) {
    case "diagnose":
      if (!(await diagnose(cluster, operator.log))) exitWith(1);
      return;
    case "quorum":
      return recoverQuorum(cluster, action, operator);
    case "replace":
      return replaceMembers(cluster, [...new Set(action.members)], operator);
    case "restart":
      return restartCluster(cluster, operator);
    case "stop":
      return stopCluster(cluster, operator);
    case "exec": {
      // Commands that call the member's API expect it on localhost, so they run in its own container if possible.
      const { members } = await probeCluster(cluster);
      const isRunning = members.some(({ id, state }) => id === action.member && state !== "down");
      const run = isRunning ? cluster.platform.exec : cluster.platform.runOneOff;
      exitWith(await run(action.member, action.args, { stdout: print, stderr: printError }));
    }
  }
}
