/** Runs commands for tests. */
import { spawn } from "node:child_process";
import { once } from "node:events";

export interface CommandOptions {
  input?: string | Buffer;
  cwd?: string;
  env?: NodeJS.ProcessEnv;
  /** Milliseconds until the command is killed. Default: 5 min. */
  timeout?: number;
}

export interface CommandResult {
  code: number;
  stdout: string;
  stderr: string;
}

/** Runs a command and returns its result for any exit code. Throws if it cannot be started or is killed. */
export async function tryRun(
  command: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const { input = "", timeout = 300_000, ...rest } = options;
  const child = spawn(command, args, { ...rest, stdio: ["pipe", "pipe", "pipe"], timeout, killSignal: "SIGKILL" });
  const output = { stdout: "", stderr: "" };
  for (const stream of ["stdout", "stderr"] as const) {
    child[stream].setEncoding("utf8").on("data", (text: string) => {
      output[stream] += text;
    });
  }
  // If a command exits without reading its input, only its exit code matters.
  child.stdin.on("error", () => undefined);
  child.stdin.end(input);
  const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
  if (code === null) {
    throw new Error(
      `${commandLine(command, args)} was ended by ${signal ?? "nobody"}\n${output.stdout}${output.stderr}`,
    );
  }
  return { code, ...output };
}

/** Runs a command that must succeed and returns its stdout. */
export async function run(command: string, args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const { code, stdout, stderr } = await tryRun(command, args, options);
  if (code !== 0) throw new Error(`${commandLine(command, args)} ended with ${code}\n${stdout}${stderr}`);
  return stdout;
}

/** Runs a command with this process's streams and additional variables, and returns its exit code. */
export async function runAttached(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<number> {
  const child = spawn(command, args, { stdio: "inherit", env: { ...process.env, ...env } });
  const [code] = (await once(child, "close")) as [number | null];
  return code ?? 1;
}

function commandLine(command: string, args: readonly string[]): string {
  return [command, ...args].join(" ");
}
