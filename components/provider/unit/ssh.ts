/** Runs commands on a host with the system's ssh. It rejects unknown host keys and never prompts. */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { pipeline } from "node:stream/promises";
import { Readable } from "node:stream";
import { FrameReader, frameScript, inputPreamble } from "./output-frame.ts";
import { createConnectionError, createLoginError, createScriptError, UnreachableError } from "./ssh-errors.ts";
import { listLogins, type Login, type SshTarget } from "./ssh-login.ts";

export { type SshTarget, UnreachableError };

interface CommandResult {
  code: number;
  stdout: string;
  stderr: string;
}

interface OutputListeners {
  stdout: (text: string) => void;
  stderr: (text: string) => void;
}

interface RemoteOptions {
  /** Names the script in an error. */
  action?: string;
  signal?: AbortSignal | undefined;
}

interface RemoteCommand {
  ssh: ChildProcessWithoutNullStreams;
  /** The script's exit code, or 255 if ssh has failed. Rejects if the login did not run the script. */
  exited: Promise<number>;
}

const defaultAction = "running a command";

/** How long a login may continue after its script, in milliseconds. */
const logoutTimeout = 100;

const logins = new Map<string, Promise<Login>>();

/** Returns the host's login. If there are several candidates, it is the first one that runs a command as root. */
export function getLogin(target: SshTarget): Promise<Login> {
  const { host, sshHost, sshPort, sshUser, identityFile, knownHostsFile, jumpHost } = target;
  const key = JSON.stringify([host, sshHost, sshPort, sshUser, identityFile, knownHostsFile, jumpHost]);
  const login = logins.get(key) ?? listLogins(target).then(chooseLogin);
  logins.set(key, login);
  login.catch(() => logins.delete(key));
  return login;
}

async function chooseLogin(candidates: readonly Login[]): Promise<Login> {
  const errors: Error[] = [];
  for (const login of candidates) {
    try {
      if (candidates.length > 1) await runOrThrow(login, "true", "", { action: "logging in" });
      return login;
    } catch (error) {
      errors.push(error as Error);
      if (error instanceof UnreachableError && !/permission denied|authentication failures/i.test(error.message)) break;
    }
  }
  if (errors.length === 1) throw errors[0] as Error;
  const message = errors.map((error) => error.message).join("\n");
  throw errors.every((error) => error instanceof UnreachableError) ? new UnreachableError(message) : new Error(message);
}

/** Starts a shell script on the host, as root. `output` receives only the script's own output, and the errors of ssh. */
export function startRemote(
  login: Login,
  script: string,
  output: OutputListeners,
  { action = defaultAction, signal }: RemoteOptions = {},
): RemoteCommand {
  const command = `${login.user === "root" ? "" : "sudo -n "}${frameScript(script)}`;
  const ssh = spawn("ssh", [...login.sharing, ...login.args, command], { signal });
  // If a command exits without reading all its input, only its exit code matters.
  ssh.stdin.on("error", () => undefined).write(inputPreamble);
  const stdout = new FrameReader(output.stdout);
  const stderr = new FrameReader(output.stderr);
  const disconnect = (): void => {
    ssh.kill();
    ssh.stdout.destroy();
    ssh.stderr.destroy();
  };
  const readInto = (reader: FrameReader) => (chunk: string) => {
    reader.push(chunk);
    // ssh would wait for what a profile has started in the background.
    if (stdout.exitCode !== undefined && stderr.exitCode !== undefined) setTimeout(disconnect, logoutTimeout).unref();
  };
  ssh.stdout.setEncoding("utf8").on("data", readInto(stdout));
  ssh.stderr.setEncoding("utf8").on("data", readInto(stderr));
  const exited = new Promise<number>((resolve, reject) => {
    ssh.once("error", (error: NodeJS.ErrnoException) => {
      reject(error.code === "ENOENT" ? new Error("the ssh command was not found; install an OpenSSH client") : error);
    });
    ssh.once("close", (code) => {
      if (stdout.exitCode !== undefined) {
        // 255 is reserved for the failures of ssh.
        resolve(Math.min(stdout.exitCode, 254));
      } else if (code === null || code === 255) {
        output.stderr(stderr.outside);
        resolve(255);
      } else {
        reject(createLoginError(login, action, code, stdout.outside + stderr.outside));
      }
    });
  });
  return { ssh, exited };
}

/** Runs a shell script on the host, as root. */
export async function runRemote(target: SshTarget, script: string): Promise<CommandResult> {
  return run(await getLogin(target), script, "", {});
}

/** Runs a script and throws if it fails. The error names `action`. `input` goes to the script's standard input. */
export async function runRemoteOrThrow(
  target: SshTarget,
  action: string,
  script: string,
  input: string | Readable = "",
  signal?: AbortSignal,
): Promise<string> {
  return runOrThrow(await getLogin(target), script, input, { action, signal });
}

async function run(
  login: Login,
  script: string,
  input: string | Readable,
  options: RemoteOptions,
): Promise<CommandResult> {
  let stdout = "";
  let stderr = "";
  const output: OutputListeners = { stdout: (text) => (stdout += text), stderr: (text) => (stderr += text) };
  const { ssh, exited } = startRemote(login, script, output, options);
  const source = typeof input === "string" ? Readable.from([input]) : input;
  const inputWritten = pipeline(source, ssh.stdin).catch(() => undefined);
  const code = await exited;
  await inputWritten;
  return { code, stdout, stderr };
}

async function runOrThrow(
  login: Login,
  script: string,
  input: string | Readable,
  options: RemoteOptions,
): Promise<string> {
  const { action = defaultAction } = options;
  const { code, stdout, stderr } = await run(login, `set -eu\n${script}`, input, options);
  if (code === 0) return stdout;
  if (code !== 255) throw createScriptError(login, action, code, stderr);
  // ssh discards the errors of the jump host if the connection is shared.
  const unshared = { ...login, sharing: ["-o", "ControlPath=none"] };
  const repeated = login.isProxied ? await run(unshared, "true", "", options) : undefined;
  throw createConnectionError(login, action, repeated?.code === 255 ? repeated.stderr : stderr);
}
