/** `recover inspect` and `recover reset`. `quorumkit recover` runs them in one-off containers. */
import type { InspectResult, ResetResult } from "@quorumkit/schema/internal/recovery.ts";
import { inspectMemberData, scheduleReset } from "../../fault-tolerance/reconciler/actions/member-data.ts";
import { type Output, printResult } from "../../common/command-output.ts";
import { type CommonOptions, confirm, requireCluster, openLocalNode } from "./context.ts";

/** @throws ConfigError, CommandError */
export async function inspectCommand(options: CommonOptions, output: Output): Promise<void> {
  using node = await openLocalNode(options, output);
  const { config } = node;
  requireCluster(config);
  const data = await inspectMemberData(config);
  printResult(output, { ok: true, node_id: config.node.id, ...data }, `${config.node.id}: ${describeData(data)}`);
}

/** @throws ConfigError, CommandError */
export async function resetCommand(options: CommonOptions, output: Output): Promise<void> {
  using node = await openLocalNode(options, output);
  const { config } = node;
  requireCluster(config);
  const { id } = config.node;
  await confirm(`At its next start, ${id} moves its data aside and starts empty.`, options, output);
  const movedTo = await scheduleReset(config, Date.now());
  const text = movedTo === null ? `${id} has no data.` : `Restart ${id}. Its old data will be in ${movedTo}.`;
  const result: ResetResult = { moved_to: movedTo };
  printResult(output, { ok: true, node_id: id, ...result }, text);
}

function describeData(data: InspectResult): string {
  switch (data.state) {
    case "empty":
      return "no data";
    case "corrupted":
      return `corrupted: ${data.detail}`;
    case "recovered":
      return "a recovered single-member cluster that has not started yet";
    case "intact":
      return `cluster ${data.cluster_id ?? "unknown"}, last log entry at term ${data.term}, index ${data.index}${data.unchecked === undefined ? "" : ` (${data.unchecked})`}`;
  }
}
