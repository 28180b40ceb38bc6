/** Sends requests to the running node that a config file describes. */
import type { NodeConfig } from "@quorumkit/schema";
import type { z } from "zod";
import { checkConfig } from "../config/load.ts";
import { getErrorDetail, NodeApiClient, type NodeApiRequest } from "../cluster/ask.ts";
import { CommandError, exitCode, type Output, problemLines } from "./output.ts";

export interface NodeAnswer {
  readonly status: number;
  readonly body: Record<string, unknown>;
}

export interface NodeRequest extends NodeApiRequest {
  /** Origin to query instead of the node itself, for example a Service in front of several nodes. */
  readonly origin?: string | undefined;
}

const limitMilliseconds = 30_000;

/** Loads a node's config with the environment applied, and prints any warnings. @throws ConfigError */
export async function configOfNode(files: readonly string[], output: Output): Promise<NodeConfig> {
  const { config, warnings } = await checkConfig({ file: files, environment: process.env });
  if (warnings.length > 0) output.err(problemLines(output, warnings));
  return config;
}

/** @throws CommandError if the node does not respond */
export async function askNode(config: NodeConfig, request: NodeRequest): Promise<NodeAnswer> {
  const asker = await NodeApiClient.forNode(config);
  try {
    return await askSelf(asker, request);
  } finally {
    await asker.close();
  }
}

/** @throws CommandError if the node does not respond */
export async function askSelf(asker: NodeApiClient, { origin, ...question }: NodeRequest): Promise<NodeAnswer> {
  const url = origin ?? asker.self.url;
  const outcome = await asker.request({ url, self: true }, { timeoutMilliseconds: limitMilliseconds, ...question });
  if (outcome.kind === "answer") return outcome;
  const hint = outcome.way === "nothing-listens" ? "; is the node running?" : "";
  throw new CommandError(`no node answers at ${url}: ${outcome.detail}${hint}`, exitCode.failure, { url });
}

/** Returns the body of a 200 response. @throws CommandError with the node's error message otherwise */
export async function requireFromNode(config: NodeConfig, request: NodeRequest): Promise<Record<string, unknown>> {
  const answer = await askNode(config, request);
  if (answer.status === 200) return answer.body;
  throw new CommandError(getErrorDetail(answer), exitCode.failure, { problem: answer.body });
}

/** Like `requireFromNode`, but validates the body against a schema. @throws CommandError */
export async function readFromNode<Answer>(
  config: NodeConfig,
  request: NodeRequest,
  schema: z.ZodType<Answer>,
): Promise<Answer> {
  const read = schema.safeParse(await requireFromNode(config, request));
  if (read.success) return read.data;
  const message = `the answer to ${request.path} is not what this version expects; are node and command of the same version?`;
  throw new CommandError(message, exitCode.failure);
}
