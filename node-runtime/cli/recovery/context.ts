/** Helpers for the recovery commands: access to the local node and its cluster, and confirmation prompts. */
import { realpathSync } from "node:fs";
import { createInterface } from "node:readline/promises";
import type { NodeConfig } from "@quorumkit/schema";
import { checkConfig } from "../../config/load.ts";
import type { LocalNode } from "../../fault-tolerance/reconciler/actions/local-node.ts";
import { NodeApiClient } from "../../cluster/node-api-client.ts";
import { CommandError, exitCode, type Output } from "../../common/command-output.ts";
import { useDeployedPrograms } from "../../process/deployed-programs.ts";

export interface CommonOptions {
  config: readonly string[];
  yes?: boolean;
}

/** @throws ConfigError */
export async function withLocalNode<Value>(
  { config: files }: CommonOptions,
  output: Output,
  work: (node: LocalNode) => Promise<Value>,
): Promise<Value> {
  const { config } = await checkConfig({ file: files, environment: process.env });
  await useDeployedPrograms(files);
  const asker = await NodeApiClient.forCluster(config);
  const report = (text: string): void => {
    output.err(text);
  };
  try {
    return await work({ config, files, asker, report, now: Date.now, program: [process.execPath, getEntryScript()] });
  } finally {
    asker.close();
  }
}

/** Returns the path of the running program, which is also used to start the node. */
function getEntryScript(): string {
  return realpathSync(process.argv[1] ?? "");
}

/**
 * Prompts for confirmation. Without a terminal, `--yes` is required.
 * @throws CommandError if not confirmed
 */
export async function confirm(
  description: string,
  { yes = false }: Pick<CommonOptions, "yes">,
  output: Output,
): Promise<void> {
  if (yes) {
    output.err(description);
    return;
  }
  if (!process.stdin.isTTY || !process.stderr.isTTY || output.json) {
    throw new CommandError(`${description}\nnothing was changed: add --yes to confirm`, exitCode.failure, {
      planned: description,
    });
  }
  output.err(description);
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const reply = await lines.question("Type yes to continue: ");
    if (reply.trim() === "yes") return;
  } finally {
    lines.close();
  }
  throw new CommandError("nothing was changed", exitCode.failure);
}

/** @throws CommandError that lists the known nodes */
export function requireNode(config: NodeConfig, nodeId: string): void {
  const known = [config.node.id, ...config.cluster.peers.map(({ id }) => id)];
  if (known.includes(nodeId)) return;
  throw new CommandError(
    `--node ${nodeId}: no such node in the config; known nodes: ${known.join(", ")}`,
    exitCode.usage,
  );
}

/** @throws CommandError if the node is not a member of a multi-member cluster */
export function requireCluster(config: NodeConfig): void {
  if (config.consensus.mode === "managed" && config.node.role === "member" && config.cluster.peers.length > 0) return;
  const withoutPeers =
    config.cluster.joinAddress === undefined
      ? "is a single node without other members. To restore a backup, use quorumkit-node restore-data"
      : "cannot check the other members, because its config has only cluster.join_address. List them in cluster.peers";
  const detail =
    config.cluster.peers.length === 0
      ? `${config.node.id} ${withoutPeers}`
      : `${config.node.id} is not a member with a managed etcd: run this command on a member`;
  throw new CommandError(detail, exitCode.failure);
}
