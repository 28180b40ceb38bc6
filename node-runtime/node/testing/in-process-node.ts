/** Runs a real node in the test process, with free ports, its own directory and a recorded log. */
import { rmSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { readNodeConfig, type NodeConfig } from "@quorumkit/schema";
import pino, { type Logger } from "pino";
import { startNode, type RunningNode } from "../start.ts";
import type { StartOptions } from "../core.ts";

/**
 * Creates a directory that is removed when the test ends. Anything started later is stopped after the removal and may still
 * write there, so a failed removal must not prevent those cleanups.
 */
export async function temporaryDirectory(test: Pick<TestContext, "after">): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-node-"));
  test.after(() =>
    remove(directory).catch(() => {
      process.once("exit", () => {
        rmSync(directory, { recursive: true, force: true });
      });
    }),
  );
  return directory;
}

function remove(directory: string): Promise<void> {
  return rm(directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 50 });
}

/** Builds a config from file-format overrides and the defaults of system coordinator. */
export function testConfig(dataDirectory: string, overrides: Readonly<Record<string, unknown>> = {}): NodeConfig {
  const { value, errors } = readNodeConfig({
    system: "coordinator",
    node: { id: "node-1" },
    ...overrides,
    storage: { data_dir: dataDirectory, ...(overrides["storage"] as Record<string, unknown> | undefined) },
  });
  if (value === undefined) throw new Error(errors.map(({ message }) => message).join("; "));
  return value;
}

/** Creates a logger that keeps its records in memory. */
export function recordingLog(level = "debug"): { log: Logger; records: Record<string, unknown>[] } {
  const records: Record<string, unknown>[] = [];
  const log = pino({ level }, { write: (line: string) => records.push(JSON.parse(line) as Record<string, unknown>) });
  return { log, records };
}

/** A test node and its log records. */
export interface TestNode extends RunningNode {
  records: Record<string, unknown>[];
  dataDirectory: string;
}

/** Starts a node that stops when the test ends. */
export async function startTestNode(
  test: Pick<TestContext, "after">,
  overrides: Readonly<Record<string, unknown>> = {},
  options: StartOptions & { dataDirectory?: string } = {},
): Promise<TestNode> {
  const own = options.dataDirectory === undefined ? await mkdtemp(join(tmpdir(), "quorumkit-node-")) : undefined;
  const dataDirectory = options.dataDirectory ?? own ?? "";
  const { log, records } = recordingLog();
  const stops: (() => Promise<void>)[] = [];
  test.after(async () => {
    for (const stop of stops) await stop();
    if (own !== undefined) await remove(own);
  });
  const node = await startNode(testConfig(dataDirectory, overrides), {
    log,
    ports: { api: 0, tls: 0, metrics: 0 },
    // Tests leave idle connections open, and should not wait for them.
    idleGraceMilliseconds: 0,
    ...options,
  });
  stops.push(() => node.stop());
  return Object.assign(node, { records, dataDirectory });
}

/** A response with its parsed body. */
export interface TestResponse {
  status: number;
  headers: Headers;
  /** An empty object if the body is not JSON. */
  body: Record<string, unknown>;
}

/** Sends a request. An object body is sent as JSON. */
export async function call(
  url: string,
  path: string,
  { method = "GET", body, headers = {} }: { method?: string; body?: unknown; headers?: Record<string, string> } = {},
): Promise<TestResponse> {
  const response = await fetch(new URL(path, url), {
    method,
    headers: { ...(body === undefined ? {} : { "content-type": "application/json" }), ...headers },
    ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  const text = await response.text();
  const isJson = (response.headers.get("content-type") ?? "").includes("json") && text !== "";
  return {
    status: response.status,
    headers: response.headers,
    body: isJson ? (JSON.parse(text) as Record<string, unknown>) : {},
  };
}
