/** Runs commands on a host with the system's ssh. It rejects unknown host keys and never prompts. */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { hash } from "node:crypto";
import { pipeline } from "node:stream/promises";
import { Readable } from "node:stream";
import { shellQuote } from "@quorumkit/schema";
import type * as z from "zod";
import type { sshInputs } from "../../resources/host/inputs/ssh.ts";
import { FrameReader, frameScript } from "./output-frame.ts";
import { getScratchDirectory } from "./scratch.ts";

export type SshTarget = z.output<z.ZodObject<typeof sshInputs>>;

/** ssh could not connect or log in, or the connection was lost. */
export class UnreachableError extends Error {}

const loginFailure = "the login did not run the command to its end";

interface CommandResult {
  code: number;
  stdout: string;
  stderr: string;
}

/** An update runs many short commands, so they share one connection per host. Behind two jump hosts, one address is two hosts. */
function getSharingOptions({ identityFile = "", knownHostsFile = "", jumpHost = "" }: SshTarget): string[] {
  const route = hash("sha256", [identityFile, knownHostsFile, jumpHost].join("\n")).slice(0, 12);
  return ["ControlMaster=auto", `ControlPath=${getScratchDirectory()}/${route}%C`, "ControlPersist=10"];
}

/** Returns the ssh arguments that run a script as root on the host. */
export function buildSshArguments(target: SshTarget, script: string, shared = true): string[] {
  const { host, sshHost = host, sshPort, sshUser, identityFile, knownHostsFile, jumpHost } = target;
  const toFlags = (options: readonly string[]): string[] => options.flatMap((option) => ["-o", option]);
  const common = toFlags([
    ...["BatchMode=yes", "StrictHostKeyChecking=yes", "ConnectTimeout=15", "ServerAliveInterval=15"],
    ...(identityFile === undefined ? [] : ["IdentitiesOnly=yes", `IdentityFile=${quoteSshConfigPath(identityFile)}`]),
    ...(knownHostsFile === undefined
      ? []
      : [`UserKnownHostsFile=${quoteSshConfigPath(knownHostsFile)}`, "GlobalKnownHostsFile=/dev/null"]),
  ]);
  // ProxyJump would not apply these options to the jump host.
  const proxy = (jump: string): string => {
    const words = ["ssh", ...common, "--", `ssh://${jump.includes("@") ? "" : `${sshUser}@`}${jump}`];
    const [ssh = "", ...rest] = words.map((word) => shellQuote(word).replaceAll("%", "%%"));
    return `ProxyCommand=${ssh} -W '[%h]:%p' ${rest.join(" ")}`;
  };
  const command = frameScript(script);
  return [
    ...common,
    ...toFlags([...(shared ? getSharingOptions(target) : []), ...(jumpHost === undefined ? [] : [proxy(jumpHost)])]),
    ...["-p", String(sshPort), "-l", sshUser, "--", sshHost],
    sshUser === "root" ? command : `sudo -n ${command}`,
  ];
}

/** Quotes a path for ssh_config(5) as a single word, with % tokens escaped. */
function quoteSshConfigPath(path: string): string {
  return `"${path.replaceAll("%", "%%").replaceAll(/["\\]/g, "\\$&")}"`;
}

interface OutputListeners {
  stdout: (text: string) => void;
  stderr: (text: string) => void;
}

interface RemoteOptions {
  /** Names the script in an error. */
  action?: string;
  signal?: AbortSignal | undefined;
  /** Whether to use the host's shared connection. Default: true. */
  shared?: boolean;
}

interface RemoteCommand {
  ssh: ChildProcessWithoutNullStreams;
  /** The script's exit code, or 255 if ssh has failed. Rejects if the login did not run the script. */
  exited: Promise<number>;
}

/** Starts a shell script on the host, as root. `output` receives only the script's own output, and the errors of ssh. */
export function startRemote(
  target: SshTarget,
  script: string,
  output: OutputListeners,
  { action = "running a command", signal, shared }: RemoteOptions = {},
): RemoteCommand {
  const ssh = spawn("ssh", buildSshArguments(target, script, shared), { signal });
  const stdout = new FrameReader(output.stdout);
  const stderr = new FrameReader(output.stderr);
  ssh.stdout.setEncoding("utf8").on("data", stdout.push.bind(stdout));
  ssh.stderr.setEncoding("utf8").on("data", stderr.push.bind(stderr));
  const exited = new Promise<number>((resolve, reject) => {
    ssh.once("error", (error: NodeJS.ErrnoException) => {
      reject(error.code === "ENOENT" ? new Error("the ssh command was not found; install an OpenSSH client") : error);
    });
    ssh.once("close", (code) => {
      if (code === null || code === 255) {
        output.stderr(stderr.outside);
        resolve(255);
      } else if (stdout.isComplete) {
        resolve(code);
      } else {
        const cause = `${loginFailure}\n${stdout.outside}${stderr.outside}`;
        reject(new Error(describeFailure(target, action, code, cause)));
      }
    });
  });
  return { ssh, exited };
}

/** Runs a shell script on the host, as root. `input` goes to its standard input. */
export async function runRemote(
  target: SshTarget,
  script: string,
  input?: string | Readable,
  signal?: AbortSignal,
  options: Omit<RemoteOptions, "signal"> = {},
): Promise<CommandResult> {
  let stdout = "";
  let stderr = "";
  const output: OutputListeners = { stdout: (text) => (stdout += text), stderr: (text) => (stderr += text) };
  const { ssh, exited } = startRemote(target, script, output, { ...options, signal });
  // If a command exits without reading all its input, only its exit code matters.
  const inputWritten = pipeline(
    typeof input === "string" || input === undefined ? Readable.from([input ?? ""]) : input,
    ssh.stdin,
  ).catch(() => undefined);
  const code = await exited;
  await inputWritten;
  return { code, stdout, stderr };
}

/** Runs a script and throws if it fails. The error names `action`. */
export async function runRemoteOrThrow(
  target: SshTarget,
  action: string,
  script: string,
  input?: string | Readable,
  signal?: AbortSignal,
): Promise<string> {
  const { code, stdout, stderr } = await runRemote(target, `set -eu\n${script}`, input, signal, { action });
  if (code === 0) return stdout;
  // ssh discards the errors of the jump host if the connection is shared.
  const repeated =
    code === 255 && target.jumpHost !== undefined
      ? await runRemote(target, "true", "", signal, { action, shared: false })
      : undefined;
  const message = describeFailure(target, action, code, repeated?.code === 255 ? repeated.stderr : stderr);
  throw code === 255 ? new UnreachableError(message) : new Error(message);
}

function describeFailure(target: SshTarget, action: string, code: number, cause: string): string {
  const { host, sshHost = host, sshPort, sshUser, jumpHost } = target;
  const where = `${sshUser}@${sshHost}:${sshPort}${jumpHost === undefined ? "" : ` through ${jumpHost}`}`;
  return `${action} on ${where} failed (exit code ${code}): ${cause.trim()}${suggestFix(code, cause)}`;
}

function suggestFix(code: number, stderr: string): string {
  if (/host key verification failed/i.test(stderr)) {
    return "\nFix: verify the host key and add it to the known hosts file (the target's known_hosts_file).";
  }
  if (/permission denied/i.test(stderr) && code === 255) {
    return "\nFix: set the target's ssh_user and identity_file to a user and key that the host accepts.";
  }
  if (
    code === 255 &&
    /connection (?:refused|timed out|closed|reset)|no route to host|could not resolve/i.test(stderr)
  ) {
    return "\nFix: check that the host is up, and that its address and ssh_port point to its SSH server.";
  }
  if (/sudo:/.test(stderr)) return "\nFix: connect as root, or give the user passwordless sudo.";
  if (stderr.startsWith(loginFailure)) {
    return "\nFix: check that ssh_user may run commands, and that its shell profile neither exits nor redirects the output.";
  }
  return "";
}
