/** `free-space`: reclaims space in etcd's databases, using the cluster's own addresses and certificates. */
import { freeEngineSpace } from "../../fault-tolerance/reconciler/actions/cluster-calls.ts";
import { type Output, printResult } from "../../common/command-output.ts";
import { type CommonOptions, openLocalNode } from "./context.ts";

/** @throws ConfigError; ActionError that describes what to do first */
export async function freeSpaceCommand(options: CommonOptions, output: Output): Promise<void> {
  using node = await openLocalNode(options, output);
  const { config, report } = node;
  const steps: string[] = [];
  await freeEngineSpace(config, (text) => {
    steps.push(text);
    report(text);
  });
  printResult(output, { ok: true, steps }, "done");
}
