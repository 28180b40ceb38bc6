/** Runs Pulumi for previews. It never selects a stack, makes none, and writes no state and no stack file. */
import { existsSync, readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { byStateVariable } from "@quorumkit/components/internal/provider/core/by-state.ts";
import { capture } from "@quorumkit/toolchain/installer/scripts.ts";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

/** Pulumi, and the project that it runs in. */
export interface Pulumi {
  cli: string;
  env: NodeJS.ProcessEnv;
  /** Its directory. */
  project: string;
}

/** What one run of the engine gave. */
export interface EngineRun {
  /** Only then everything is there that the engine had to say. */
  complete: boolean;
  /** The exit code of Pulumi: 6 where there is no such stack. */
  code: number;
  events: readonly EngineEvent[];
  /** What Pulumi itself said against it: foreign text. */
  complaint: string;
}

/** Variables that would set flags of Pulumi: `PULUMI_OPTION_SHOW_SECRETS`. */
const flagVariable = /^PULUMI_OPTION_/;

/** The environment for all that is asked of Pulumi. */
export function quietEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const kept = Object.entries(env).filter(([name]) => !flagVariable.test(name) && name !== byStateVariable);
  return { ...Object.fromEntries(kept), PULUMI_SKIP_UPDATE_CHECK: "true" };
}

/**
 * Runs `pulumi preview` and reads its events, as its printed text isn't made for programs. `look`: nodes may be looked at;
 * `refresh`: everything is compared with what is really there, and the state stays as it is.
 */
export async function previewStack(
  { cli, env, project }: Pulumi,
  stack: string,
  { look, refresh = false, policyArgs = [] }: { look: boolean; refresh?: boolean; policyArgs?: readonly string[] },
): Promise<EngineRun> {
  // The log of events has secrets in it.
  const folder = await mkdtemp(join(tmpdir(), "quorumkit-preview-"));
  const log = join(folder, "events");
  try {
    const command = ["preview", "--stack", stack, "--non-interactive", "--color", "never", "--event-log", log];
    const { code, stderr } = await capture(cli, [...command, `--refresh=${refresh}`, ...policyArgs], {
      cwd: project,
      // Without it Pulumi doesn't know the flag for the log.
      env: { ...env, PULUMI_DEBUG_COMMANDS: "true", ...(look ? {} : { [byStateVariable]: "true" }) },
    });
    const { events, intact } = readEvents(existsSync(log) ? readFileSync(log, "utf8") : "");
    const complete = code === 0 && intact && events.some(({ summaryEvent }) => summaryEvent !== undefined);
    return { complete, code, events, complaint: stderr.trim() };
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

/** The output of a command of Pulumi that only reads, as JSON; undefined where it failed. */
export async function askPulumi({ cli, env, project }: Pulumi, args: readonly string[]): Promise<unknown> {
  const { code, stdout } = await capture(cli, [...args, "--non-interactive"], { cwd: project, env });
  return code === 0 ? parseJson(stdout) : undefined;
}
