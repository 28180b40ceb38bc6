/** Runs commands on a host with the system's ssh. It rejects unknown host keys and never prompts. */
import { spawn } from "node:child_process";
import { pipeline } from "node:stream/promises";
import { Readable } from "node:stream";
import { shellQuote } from "@quorumkit/schema";
import type { NodeUnitInputs } from "./inputs.ts";

export type SshTarget = Pick<NodeUnitInputs, "host" | "sshPort" | "sshUser" | "identityFile" | "knownHostsFile">;

interface CommandResult {
  code: number;
  stdout: string;
  stderr: string;
}

/** Returns the ssh arguments that run a script as root on the host. */
function buildSshArguments(target: SshTarget, script: string): string[] {
  const { host, sshPort, sshUser, identityFile, knownHostsFile } = target;
  const command = `sh -c ${shellQuote(script)}`;
  return [
    "-o",
    "BatchMode=yes",
    "-o",
    "StrictHostKeyChecking=yes",
    "-o",
    "ConnectTimeout=15",
    "-o",
    "ServerAliveInterval=15",
    ...(identityFile === undefined
      ? []
      : ["-o", "IdentitiesOnly=yes", "-o", `IdentityFile=${quoteSshConfigPath(identityFile)}`]),
    ...(knownHostsFile === undefined
      ? []
      : ["-o", `UserKnownHostsFile=${quoteSshConfigPath(knownHostsFile)}`, "-o", "GlobalKnownHostsFile=/dev/null"]),
    "-p",
    String(sshPort),
    "-l",
    sshUser,
    "--",
    host,
    sshUser === "root" ? command : `sudo -n ${command}`,
  ];
}

/** Quotes a path for ssh_config(5) as a single word, with % tokens escaped. */
function quoteSshConfigPath(path: string): string {
  return `"${path.replaceAll("%", "%%").replaceAll(/["\\]/g, "\\$&")}"`;
}

/** Runs a shell script on the host, as root. `input` goes to its standard input. */
export async function runRemote(
  target: SshTarget,
  script: string,
  input?: string | Readable,
  signal?: AbortSignal,
): Promise<CommandResult> {
  const child = spawn("ssh", buildSshArguments(target, script), {
    stdio: ["pipe", "pipe", "pipe"],
    ...(signal === undefined ? {} : { signal }),
  });
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  child.stdout.on("data", (chunk: Buffer) => stdout.push(chunk));
  child.stderr.on("data", (chunk: Buffer) => stderr.push(chunk));
  const exited = new Promise<number>((resolve, reject) => {
    child.once("error", (error: NodeJS.ErrnoException) => {
      reject(error.code === "ENOENT" ? new Error("the ssh command was not found; install an OpenSSH client") : error);
    });
    child.once("close", (code) => {
      resolve(code ?? 255);
    });
  });
  // If a command exits without reading all its input, only its exit code matters.
  const inputWritten = pipeline(
    typeof input === "string" || input === undefined ? Readable.from([input ?? ""]) : input,
    child.stdin,
  ).catch(() => undefined);
  const code = await exited;
  await inputWritten;
  return { code, stdout: Buffer.concat(stdout).toString(), stderr: Buffer.concat(stderr).toString() };
}

/** Runs a script and throws if it fails. The error names `action`. */
export async function runRemoteOrThrow(
  target: SshTarget,
  action: string,
  script: string,
  input?: string | Readable,
  signal?: AbortSignal,
): Promise<string> {
  const { code, stdout, stderr } = await runRemote(target, `set -eu\n${script}`, input, signal);
  if (code === 0) return stdout;
  throw new Error(
    `${action} on ${target.sshUser}@${target.host}:${target.sshPort} failed (exit code ${code}): ${stderr.trim()}${suggestFix(code, stderr)}`,
  );
}

function suggestFix(code: number, stderr: string): string {
  if (/host key verification failed/i.test(stderr)) {
    return "\nFix: verify the host key and add it to the known hosts file (target.single_node.systemd.known_hosts_file).";
  }
  if (/permission denied/i.test(stderr) && code === 255) {
    return "\nFix: set target.single_node.systemd.ssh_user and identity_file to a user and key that the host accepts.";
  }
  if (
    code === 255 &&
    /connection (?:refused|timed out|closed|reset)|no route to host|could not resolve/i.test(stderr)
  ) {
    return "\nFix: check that the host is up, and that target.single_node.systemd.host and ssh_port point to its SSH server.";
  }
  if (/sudo:/.test(stderr)) return "\nFix: connect as root, or give the user passwordless sudo.";
  return "";
}
