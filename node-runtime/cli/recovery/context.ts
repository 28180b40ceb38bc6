/** What the commands of recovery share: the node of this host, its cluster, and the question whether to go on. */
import { realpathSync } from "node:fs";
import { createInterface } from "node:readline/promises";
import type { NodeConfig } from "@quorumkit/schema";
import { ConstantBackoff, handleWhenResult, retry } from "cockatiel";
import { checkConfig } from "../../config/load.ts";
import type { LocalNode } from "../../fault-tolerance/reconciler/actions/local-node.ts";
import type { ClusterFacts } from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import { NodeAsker } from "../../cluster/ask.ts";
import { lookAtCluster } from "../../fault-tolerance/reconciler/state/gather.ts";
import { CommandError, exitCode, type Output } from "../../command/output.ts";

/** What every command of recovery is told. */
export interface CommonOptions {
  config: readonly string[];
  yes?: boolean;
}

/** Runs work with the node of these config files. @throws ConfigError */
export async function withLocalNode<Value>(
  { config: files }: CommonOptions,
  output: Output,
  work: (node: LocalNode) => Promise<Value>,
): Promise<Value> {
  const { config } = await checkConfig({ file: files, environment: process.env });
  const asker = await NodeAsker.ofConfig(config);
  const tell = (text: string): void => {
    output.err(text);
  };
  try {
    return await work({ config, files, asker, tell, now: Date.now, program: [process.execPath, entry()] });
  } finally {
    await asker.close();
  }
}

/** The program that runs now; a node is started by the same. */
function entry(): string {
  return realpathSync(process.argv[1] ?? "");
}

/**
 * Asks a person whether to go on; elsewhere `--yes` has to say it.
 * @throws CommandError where nobody says yes: nothing has been done
 */
export async function confirm(
  what: string,
  { yes = false }: Pick<CommonOptions, "yes">,
  output: Output,
): Promise<void> {
  if (yes) {
    output.err(what);
    return;
  }
  if (!process.stdin.isTTY || !process.stderr.isTTY || output.json) {
    throw new CommandError(`${what}\nnothing has been done: say --yes to do it`, exitCode.failure, { planned: what });
  }
  output.err(what);
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = await lines.question("Type yes to do it: ");
    if (answer.trim() === "yes") return;
  } finally {
    lines.close();
  }
  throw new CommandError("nothing has been done", exitCode.failure);
}

/** @throws CommandError naming the nodes that there are */
export function requireNode(config: NodeConfig, nodeId: string): void {
  const known = [config.node.id, ...config.cluster.peers.map(({ id }) => id)];
  if (known.includes(nodeId)) return;
  throw new CommandError(
    `--node ${nodeId}: the config names no such node; there are ${known.join(", ")}`,
    exitCode.usage,
  );
}

/** @throws CommandError for a node that has no members beside it */
export function requireCluster(config: NodeConfig): void {
  if (config.consensus.mode === "managed" && config.node.role === "member" && config.cluster.peers.length > 0) return;
  const detail =
    config.cluster.peers.length === 0
      ? `${config.node.id} stands alone: it has no other member. quorumkit-node restore-data brings back a backup`
      : `${config.node.id} is no member with an etcd of its own: run this on a member`;
  throw new CommandError(detail, exitCode.failure);
}

/** No look begins after this time, in ms. */
const patience = 15_000;

/** Looks until it is settled, or time is over; the last look is returned either way. */
export async function lookUntil(node: LocalNode, settled: (facts: ClusterFacts) => boolean): Promise<ClusterFacts> {
  const end = performance.now() + patience;
  const goesOn = handleWhenResult((facts) => !settled(facts as ClusterFacts) && performance.now() < end);
  const looks = retry(goesOn, { maxAttempts: Infinity, backoff: new ConstantBackoff(1_000) });
  return looks.execute(() => lookAtCluster(node));
}
