/** Runs a scheduled drill in a separate process, so that its memory and CPU use are isolated from the node. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { drillResult } from "@quorumkit/schema/internal/node-api/backups.ts";
import type { Logger } from "pino";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { failureReason } from "../../common/failure-reason.ts";
import type { DrillResult } from "../status.ts";
import { nodeCommand } from "./throwaway-node.ts";

/** Grace period after SIGTERM, in which the drill stops its node and removes its directory. */
const stopMilliseconds = 30_000;

export interface ScheduledDrillOptions {
  readonly configFiles: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** How long the drill may go without progress. */
  readonly timeoutMilliseconds: number;
  readonly log: Logger;
  readonly signal: AbortSignal;
}

/** The caller records the result. A drill that could not run counts as failed. */
export async function runScheduledDrill(options: ScheduledDrillOptions): Promise<DrillResult> {
  const { configFiles, environment, timeoutMilliseconds, log, signal } = options;
  const at = new Date().toISOString();
  const failed = (reason: string): DrillResult => ({
    at,
    succeeded: false,
    backup: null,
    rpo_seconds: null,
    rto_seconds: null,
    reason,
  });
  const files = configFiles.flatMap((file) => ["--config", file]);
  const child = spawn(process.execPath, [nodeCommand, "drill", ...files, "--json", "--no-report"], {
    env: environment,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const stalled = new AbortController();
  const timer = setTimeout(() => {
    stalled.abort();
  }, timeoutMilliseconds);
  let out = "";
  let errors = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    out += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    // The command prints a line only if it has completed a step or a counter has risen.
    timer.refresh();
    errors = (errors + text).slice(-16_000);
    for (const line of text.trim().split("\n")) log.debug({ component: "drill" }, line);
  });
  const limit = AbortSignal.any([signal, stalled.signal]);
  const kills: NodeJS.Timeout[] = [];
  const terminate = (): void => {
    child.kill("SIGTERM");
    kills.push(setTimeout(() => child.kill("SIGKILL"), stopMilliseconds));
  };
  limit.addEventListener("abort", terminate, { once: true });
  if (limit.aborted) terminate();
  const problem = await once(child, "close").then(
    () => undefined,
    (error: unknown) => `the drill could not be started: ${getErrorMessage(error)}`,
  );
  clearTimeout(timer);
  limit.removeEventListener("abort", terminate);
  for (const kill of kills) clearTimeout(kill);
  if (problem !== undefined) return failed(problem);
  if (signal.aborted) return failed("the node was stopped during the drill");
  if (limit.aborted) return failed(`it made no progress within backup.drill.timeout (${timeoutMilliseconds / 1000} s)`);
  return parseResult(out) ?? failed(failureReason(errors, child));
}

function parseResult(text: string): DrillResult | undefined {
  return z.object({ result: drillResult }).safeParse(parseJson(text)).data?.result;
}
