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
export async function openLocalNode({ config: files }: CommonOptions, output: Output): Promise<LocalNode & Disposable> {
  const { config } = await checkConfig({ file: files, environment: process.env });
  await useDeployedPrograms(files);
  // The running program is also the one that starts the node.
  const program = [process.execPath, realpathSync(process.argv[1] ?? "")];
  const client = await NodeApiClient.forCluster(config);
  const report = (text: string): void => {
    output.err(text);
  };
  const close = (): void => {
    client.close();
  };
  return { config, files, client, report, program, [Symbol.dispose]: close };
}

/** Formats a heading and the numbered steps that the operator must take. */
export function formatNextSteps(heading: string, steps: readonly string[]): string {
  return [`${heading} Next:`, ...steps.map((step, index) => `  ${index + 1}. ${step}`)].join("\n");
}

/**
 * Prompts for confirmation. Without a terminal, `--yes` is required.
 * @throws CommandError if not confirmed
 */
export async function confirm(description: string, { yes = false }: CommonOptions, output: Output): Promise<void> {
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
  using prompt = createInterface({ input: process.stdin, output: process.stderr });
  if ((await prompt.question("Type yes to continue: ")).trim() === "yes") return;
  throw new CommandError("nothing was changed");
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
  throw new CommandError(detail);
}
