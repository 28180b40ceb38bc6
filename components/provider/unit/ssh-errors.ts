/** Explains why a command on a host has failed. Pure. */
import type { Login } from "./ssh-login.ts";

/** ssh could not connect or log in, or the connection was lost. */
export class UnreachableError extends Error {}

/** The host did not respond at all. Only such a host may be lost. */
export class NoResponseError extends UnreachableError {}

export function createScriptError(login: Login, action: string, code: number, stderr: string): Error {
  return new Error(describeFailure(login, action, code, stderr));
}

/** For a login that succeeded, but did not run the script. */
export function createLoginError(login: Login, action: string, code: number, output: string): Error {
  const cause = `the login did not run the command to its end\n${output}`;
  return new Error(describeFailure(login, action, code, cause, suggestLoginFix(login, output)));
}

export function createConnectionError(login: Login, action: string, stderr: string): UnreachableError {
  const message = describeFailure(login, action, 255, stderr, suggestConnectionFix(stderr));
  // Through a proxy, a failure to connect or to resolve a name is about the jump host.
  const silence = login.isProxied
    ? /open failed: .*(?:timed out|no route|unreachable|not known)|timed out during banner exchange/i
    : /connect to host .*(?:timed out|no route|unreachable|is down)|could not resolve/i;
  return silence.test(stderr) ? new NoResponseError(message) : new UnreachableError(message);
}

function describeFailure({ description }: Login, action: string, code: number, cause: string, fix?: string): string {
  const failure = `${action} on ${description} failed (exit code ${code}): ${cause.trim()}`;
  return fix === undefined ? failure : `${failure}\nFix: ${fix}.`;
}

function suggestConnectionFix(stderr: string): string | undefined {
  if (/host key verification failed/i.test(stderr)) {
    return "verify the host key and add it to the known hosts file (the target's known_hosts_file)";
  }
  if (/permission denied|too many authentication failures/i.test(stderr)) {
    return "set the target's ssh_user and identity_file to a user and key that the host accepts";
  }
  if (/connection (?:refused|timed out|closed|reset)|no route to host|could not resolve/i.test(stderr)) {
    return "check that the host is up, and that its address and ssh_port point to its SSH server";
  }
  return undefined;
}

function suggestLoginFix({ user }: Login, output: string): string {
  if (output.includes("standard input was consumed")) {
    return `make the shell profile of ${user} read standard input only in interactive shells`;
  }
  if (/sudo:.*must have a tty/.test(output)) return `add "Defaults:${user} !requiretty" to the host's sudoers`;
  if (/sudo:.*not found|not found: sudo|unknown command: sudo/i.test(output)) return "connect as root, or install sudo";
  if (/sudo:|sudoers|not allowed to execute/.test(output)) return `connect as root, or give ${user} passwordless sudo`;
  return "check that ssh_user may run commands, and that its shell profile neither exits nor redirects the output";
}
