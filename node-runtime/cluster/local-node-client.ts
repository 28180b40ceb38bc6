/** Sends requests to the running node that a config file describes. */
import type { NodeConfig } from "@quorumkit/schema";
import type { z } from "zod";
import { checkConfig } from "../config/load.ts";
import { CommandError, exitCode, type Output } from "../common/command-output.ts";
import { formatProblems } from "../config/problems.ts";
import { getErrorDetail, NodeApiClient, type NodeApiRequest, type NodeResponse } from "./node-api-client.ts";

export interface NodeRequest extends NodeApiRequest {
  /** Origin to query instead of the node itself, for example a Service in front of several nodes. */
  readonly origin?: string | undefined;
}

const defaultTimeoutMilliseconds = 30_000;

/**
 * Loads a node's config with the environment applied, and prints any warnings.
 * @throws ConfigError
 */
export async function loadNodeConfig(files: readonly string[], output: Output): Promise<NodeConfig> {
  const { config, warnings } = await checkConfig({ file: files, environment: process.env });
  if (warnings.length > 0) output.err(formatProblems(output, warnings));
  return config;
}

/** @throws CommandError if the node does not respond */
export async function requestNode(config: NodeConfig, request: NodeRequest): Promise<NodeResponse> {
  const client = await NodeApiClient.forNode(config);
  try {
    return await requestLocalNode(client, request);
  } finally {
    client.close();
  }
}

/** @throws CommandError if the node does not respond */
export async function requestLocalNode(
  client: NodeApiClient,
  { origin, ...request }: NodeRequest,
): Promise<NodeResponse> {
  const url = origin ?? client.self.url;
  const outcome = await client.request(
    { url, self: true },
    { timeoutMilliseconds: defaultTimeoutMilliseconds, ...request },
  );
  if (outcome.kind === "response") return outcome;
  const hint = outcome.state === "down" ? "; is the node running?" : "";
  throw new CommandError(`cannot reach the node at ${url}: ${outcome.detail}${hint}`, exitCode.failure, { url });
}

/**
 * Returns the validated body of a 200 response.
 * @throws CommandError, with the node's error message if it rejects the request
 */
export async function readFromNode<Body>(
  config: NodeConfig,
  request: NodeRequest,
  schema: z.ZodType<Body>,
): Promise<Body> {
  const response = await requestNode(config, request);
  if (response.status !== 200) {
    throw new CommandError(getErrorDetail(response), exitCode.failure, { problem: response.body });
  }
  const read = schema.safeParse(response.body);
  if (read.success) return read.data;
  const message = `unexpected response to ${request.path}; check that the node and this command have the same version`;
  throw new CommandError(message);
}
