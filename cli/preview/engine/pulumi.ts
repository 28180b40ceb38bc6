/** Runs Pulumi for previews. Never selects or creates a stack, and never writes state or stack files. */
import { existsSync, readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { stateOnlyVariable } from "@quorumkit/components/internal/provider/core/state-only.ts";
import { capture } from "@quorumkit/toolchain/installer/scripts.ts";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

export interface Pulumi {
  cli: string;
  env: NodeJS.ProcessEnv;
  /** The project directory. */
  project: string;
}

export interface EngineRun {
  /** Whether the run succeeded and all of its events were read. */
  complete: boolean;
  /** Pulumi's exit code: 6 if the stack does not exist. */
  code: number;
  events: readonly EngineEvent[];
  /** Pulumi's stderr. Untrusted text. */
  stderr: string;
}

/** Variables that would set Pulumi flags, such as `PULUMI_OPTION_SHOW_SECRETS`. */
const flagVariable = /^PULUMI_OPTION_/;

/** Returns the environment for all Pulumi calls. */
export function quietEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const kept = Object.entries(env).filter(([name]) => !flagVariable.test(name) && name !== stateOnlyVariable);
  return { ...Object.fromEntries(kept), PULUMI_SKIP_UPDATE_CHECK: "true" };
}

/**
 * Runs `pulumi preview` and reads its events, because its printed output is not meant for programs. `probeNodes` allows probing
 * nodes. `refresh` compares everything with the actual resources, without changing the state.
 */
export async function previewStack(
  { cli, env, project }: Pulumi,
  stack: string,
  {
    probeNodes,
    refresh = false,
    policyArgs = [],
  }: { probeNodes: boolean; refresh?: boolean; policyArgs?: readonly string[] },
): Promise<EngineRun> {
  // The event log contains secrets.
  const folder = await mkdtemp(join(tmpdir(), "quorumkit-preview-"));
  const log = join(folder, "events");
  try {
    const command = ["preview", "--stack", stack, "--non-interactive", "--color", "never", "--event-log", log];
    const { code, stderr } = await capture(cli, [...command, `--refresh=${refresh}`, ...policyArgs], {
      cwd: project,
      // Pulumi accepts `--event-log` only with PULUMI_DEBUG_COMMANDS.
      env: { ...env, PULUMI_DEBUG_COMMANDS: "true", ...(probeNodes ? {} : { [stateOnlyVariable]: "true" }) },
    });
    const { events, intact } = readEvents(existsSync(log) ? readFileSync(log, "utf8") : "");
    const complete = code === 0 && intact && events.some(({ summaryEvent }) => summaryEvent !== undefined);
    return { complete, code, events, stderr: stderr.trim() };
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** Drops debug diagnostics, which contain secrets. The log is not `intact` if a line is corrupted: it may have been a step. */
export function readEvents(log: string): { events: EngineEvent[]; intact: boolean } {
  const lines = log.split("\n").filter((line) => line !== "");
  const parsed = lines.map(parseJson).filter((event) => event !== undefined) as EngineEvent[];
  const events = parsed.filter(({ diagnosticEvent }) => String(diagnosticEvent?.severity) !== "debug");
  return { events, intact: parsed.length === lines.length };
}

/** Runs a read-only Pulumi command and parses its JSON output. Returns undefined if it fails. */
export async function queryPulumi({ cli, env, project }: Pulumi, args: readonly string[]): Promise<unknown> {
  const { code, stdout } = await capture(cli, [...args, "--non-interactive"], { cwd: project, env });
  return code === 0 ? parseJson(stdout) : undefined;
}
