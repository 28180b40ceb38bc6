/** Config file commands: validate, check, reload, reset. */
import { realpath } from "node:fs/promises";
import type { z } from "zod";
import { reloadResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import {
  type Apply,
  type Change,
  configChecksum,
  listChanges,
  type NodeConfig,
  nodeConfigSchema,
  shellQuote,
  strongestApply,
} from "@quorumkit/schema";
import { detectImportFormat } from "@quorumkit/schema/import-command";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { tryReadText } from "../common/files.ts";
import { checkConfig, type ConfigFiles, toFileList, toFileOrList } from "../config/load.ts";
import { ConfigError, createFileProblem, formatProblems, toProblemDocument } from "../config/problems.ts";
import { resetComponent } from "../config/reset.ts";
import { loadNodeConfig, readFromNode } from "../cluster/local-node-client.ts";
import { CommandError, exitCode, type Output, printResult } from "../common/command-output.ts";

/**
 * `validate-config`: reports all problems in the files and the environment.
 * @throws ConfigError
 */
export async function validateCommand(
  { config: files, withoutEnvironment }: { config: readonly string[]; withoutEnvironment: boolean },
  output: Output,
): Promise<void> {
  const { config, warnings } = await checkConfig({
    file: files,
    environment: withoutEnvironment ? {} : process.env,
  }).catch(async (error: unknown) => {
    throw error instanceof ConfigError ? await withImportHints(error, files) : error;
  });
  if (warnings.length > 0) output.err(formatProblems(output, warnings));
  const checksum = configChecksum(config);
  printResult(
    output,
    { ok: true, file: toFileOrList(files), checksum, problems: warnings.map(toProblemDocument) },
    `${files.join(", ")} ${files.length > 1 ? "are" : "is"} valid: node ${config.node.id}, system ${config.system}, checksum ${checksum.slice(0, 12)}`,
  );
}

/** Adds a pointer to `import-config` for each file that has unknown keys because it belongs to another system. */
async function withImportHints(error: ConfigError, files: readonly string[]): Promise<ConfigError> {
  const problems = [...error.problems];
  for (const file of files) {
    if (!error.problems.some(({ rule, where }) => rule === "unknown-key" && where.startsWith(file))) continue;
    const format = await detectImportFormat((await tryReadText(file)) ?? "");
    if (format === undefined) continue;
    const message = `the file looks like a config of the original ${format} system, which nodes do not read directly`;
    const want = `it converted to a stack file: quorumkit import-config --config ${shellQuote(file)}`;
    problems.push(createFileProblem(file, message, want));
  }
  return new ConfigError(problems);
}

const effects: Readonly<Record<Apply, string>> = {
  hot: "a reload applies the changes without a restart",
  rolling: "nodes restart one at a time, the leader last",
  restart: "all nodes must be stopped first",
  migrate: "the data must move to a new cluster (docs/move.md)",
};

const applyColours: Readonly<Record<Apply, "green" | "yellow" | "red">> = {
  hot: "green",
  rolling: "yellow",
  restart: "red",
  migrate: "red",
};

/**
 * `check-config`: lists the changes in a new file and the effect of each.
 * @throws ConfigError
 */
export async function checkCommand(files: { current: string; new: string }, output: Output): Promise<void> {
  const [current, next] = await Promise.all([checkConfig({ file: files.current }), checkConfig({ file: files.new })]);
  if (next.warnings.length > 0) output.err(formatProblems(output, next.warnings));
  const changes = listChanges(nodeConfigSchema, current.config, next.config);
  const apply = strongestApply(changes) ?? "none";
  printResult(output, { ok: true, apply, changes }, describeChanges(changes, output));
}

function describeChanges(changes: readonly Change[], output: Output): string {
  const strongest = strongestApply(changes);
  if (strongest === undefined) return "no changes";
  const width = Math.max(...changes.map(({ apply }) => apply.length));
  const lines = changes.map(
    ({ path, apply, before, after }) =>
      `${output.style(applyColours[apply], apply.padEnd(width))}  ${path}: ${before} -> ${after}`,
  );
  return [...lines, "", `${strongest}: ${effects[strongest]}`].join("\n");
}

/**
 * `reload-config`: makes the running node reload its files.
 * @throws ConfigError if the files are invalid; CommandError if the node does not respond or rejects the reload
 */
export async function reloadCommand({ config: files }: { config: readonly string[] }, output: Output): Promise<void> {
  const response = await reloadNode(await loadNodeConfig(files, output), files);
  // The node rejects a reload with any other kind of change.
  const changes = response.changes.map((change): Change => ({ ...change, apply: "hot" }));
  const text = [describeChanges(changes, output), `generation ${response.generation}`].join("\n");
  printResult(output, { ok: true, ...response }, text);
}

/** @throws CommandError */
async function reloadNode(config: NodeConfig, files: ConfigFiles): Promise<z.output<typeof reloadResponse>> {
  const response = await readFromNode(config, { method: "POST", path: "/api/v1/config/reload" }, reloadResponse);
  if (!(await sameFiles(toFileList(response.file), toFileList(files)))) {
    const message = `the node reads ${formatFileList(response.file)}, not ${formatFileList(files)}; copy the new config there and reload again`;
    throw new CommandError(message, exitCode.failure, { file: response.file });
  }
  return response;
}

function formatFileList(files: ConfigFiles): string {
  return toFileList(files).join(", ");
}

async function sameFiles(running: readonly string[], local: readonly string[]): Promise<boolean> {
  if (running.length !== local.length) return false;
  const same = await Promise.all(running.map((path, position) => samePath(path, local[position] ?? "")));
  return !same.includes(false);
}

/** Returns undefined if the node's file is not accessible from this process. */
async function samePath(left: string, right: string): Promise<boolean | undefined> {
  const found = await Promise.all([left, right].map((path) => realpath(path).catch(() => undefined)));
  return found[0] === undefined ? undefined : found[0] === found[1];
}

export interface ResetOptions {
  config: string;
  component: string;
  allowRestart: boolean;
}

/**
 * `reset-config`: writes a section's defaults into the file, then reloads the node if it runs.
 * @throws ConfigError, CommandError
 */
export async function resetCommand(options: ResetOptions, output: Output): Promise<void> {
  const { config: file, component, allowRestart } = options;
  const reset = await resetComponent(file, component, { onlyHot: !allowRestart });
  switch (reset.outcome) {
    case "unknown":
      throw new CommandError(`${reset.message} (known: ${reset.known.join(", ")})`, exitCode.usage, {
        known: reset.known,
      });
    case "invalid":
      throw new ConfigError(reset.problems);
    case "not-hot":
      throw new CommandError(`${reset.message}; use --allow-restart to write it anyway`, exitCode.failure, {
        changes: reset.changes,
      });
    case "unchanged":
      printResult(
        output,
        { ok: true, outcome: "unchanged", changes: [] },
        `${component} already has its default values`,
      );
      return;
    case "written": {
      const node = await reloadIfRunning(file);
      const document = { ok: true, outcome: "written", changes: reset.changes, node };
      printResult(output, document, `${describeChanges(reset.changes, output)}\nwritten to ${file}; ${node}`);
    }
  }
}

/** Returns a message that describes the result of the reload. The file has already been written. */
async function reloadIfRunning(file: string): Promise<string> {
  try {
    const { config } = await checkConfig({ file, environment: process.env });
    const { generation } = await reloadNode(config, file);
    return `the node has reloaded it (generation ${generation})`;
  } catch (error) {
    return `the node has not reloaded it: ${getErrorMessage(error)}`;
  }
}
