/** `recover inspect` and `recover reset`. `quorumkit recover` runs them in one-off containers. */
import {
  hasPartialData,
  inspectMemberData,
  type MemberData,
  scheduleReset,
} from "../../fault-tolerance/reconciler/actions/member-data.ts";
import { type Output, printResult } from "../../common/command-output.ts";
import { type CommonOptions, confirm, requireCluster, withLocalNode } from "./context.ts";

/** @throws ConfigError, CommandError */
export async function inspectCommand(options: CommonOptions, output: Output): Promise<void> {
  await withLocalNode(options, output, async ({ config }) => {
    requireCluster(config);
    const data = await inspectMemberData(config);
    const fields =
      data.state === "intact"
        ? {
            state: data.state,
            cluster_id: data.clusterId,
            term: data.term,
            index: data.index,
            unchecked: data.unchecked,
            ...((await hasPartialData(config)) && { partial: true }),
          }
        : data;
    printResult(output, { ok: true, node_id: config.node.id, ...fields }, `${config.node.id}: ${describeData(data)}`);
  });
}

/** @throws ConfigError, CommandError */
export async function resetCommand(options: CommonOptions, output: Output): Promise<void> {
  await withLocalNode(options, output, async ({ config, now }) => {
    requireCluster(config);
    const { id } = config.node;
    await confirm(`At its next start, ${id} moves its data aside and starts empty.`, options, output);
    const movedTo = await scheduleReset(config, now());
    const text = movedTo === null ? `${id} has no data.` : `Restart ${id}. Its old data will be in ${movedTo}.`;
    printResult(output, { ok: true, node_id: id, moved_to: movedTo }, text);
  });
}

function describeData(data: MemberData): string {
  switch (data.state) {
    case "empty":
      return "no data";
    case "corrupted":
      return `corrupted: ${data.detail}`;
    case "recovered":
      return "a recovered single-member cluster that has not started yet";
    case "intact":
      return `cluster ${data.clusterId ?? "unknown"}, last log entry at term ${data.term}, index ${data.index}${data.unchecked === undefined ? "" : ` (${data.unchecked})`}`;
  }
}
