/** Combines a target's SSH options with the user's SSH config. An option that is not set is left to the config. */
import { execFile } from "node:child_process";
import { hash } from "node:crypto";
import { userInfo } from "node:os";
import { shellQuote } from "@quorumkit/schema";
import type * as z from "zod";
import type { sshInputs } from "../../resources/host/inputs/ssh.ts";
import { getScratchDirectory } from "./scratch.ts";

export type SshTarget = z.output<z.ZodObject<typeof sshInputs>>;

/** One way to log in to a host. */
export interface Login {
  user: string;
  /** For example `deploy@10.0.1.10:22 through bastion`. */
  description: string;
  /** Whether ssh connects through a jump host or a proxy command. */
  isProxied: boolean;
  /** The arguments of ssh before the command. */
  args: string[];
  /** The options that share one connection between commands. */
  sharing: string[];
}

/** These override settings that suit an interactive login, but would break a command or hide the cause of an error. */
const batchOptions = [
  "BatchMode=yes",
  "StrictHostKeyChecking=yes",
  "ServerAliveInterval=15",
  "RequestTTY=no",
  "RemoteCommand=none",
  "ClearAllForwardings=yes",
  "LogLevel=INFO",
];

/** Lists the logins to try, in order. It contacts no host. */
export async function listLogins(target: SshTarget): Promise<Login[]> {
  const { host, sshHost = host, sshPort, sshUser, jumpHost } = target;
  const destination = [...(sshPort === undefined ? [] : ["-p", String(sshPort)]), "--", sshHost];
  const users = sshUser === undefined ? listUsers(await readConfig(destination)) : [sshUser];
  const toLogin = async (user: string): Promise<Login> => {
    const address = ["-l", user, ...destination];
    const config = await readConfig(address);
    const timeout = Number(config.get("connecttimeout")) || 15;
    const options = [...batchOptions, `ConnectTimeout=${timeout}`, ...listFileOptions(target)];
    const jump = jumpHost === undefined ? undefined : await addJumpUser(jumpHost, sshUser, user);
    const proxy = jump ?? config.get("proxyjump");
    const endpoint = `${config.get("hostname") ?? sshHost}:${config.get("port") ?? sshPort ?? 22}`;
    return {
      user,
      description: `${user}@${endpoint}${proxy === undefined ? "" : ` through ${proxy}`}`,
      isProxied: proxy !== undefined || config.has("proxycommand"),
      args: [...toFlags(jump === undefined ? options : [...options, formatProxy(jump, options)]), ...address],
      sharing: toFlags(await listSharingOptions(target, config, address)),
    };
  };
  return Promise.all(users.map(toLogin));
}

type SshConfig = ReadonlyMap<string, string>;

/** Returns the settings that apply to a destination. If the config is invalid, there are none, and the login reports why. */
async function readConfig(destination: readonly string[]): Promise<SshConfig> {
  const output = (await querySsh(["-G", ...destination])) ?? "";
  return new Map(Array.from(output.matchAll(/^(\w+) (.*)$/gm), ([, name = "", value = ""]) => [name, value]));
}

/** Returns undefined if ssh fails. */
function querySsh(args: readonly string[]): Promise<string | undefined> {
  return new Promise((resolve) => {
    execFile("ssh", args, (error, stdout) => {
      resolve(error === null ? stdout : undefined);
    }).stdin?.end();
  });
}

/** Root was the default of earlier releases. The likelier user comes first, because a host may ban clients for failed logins. */
function listUsers(config: SshConfig): string[] {
  const configured = getConfiguredUser(config);
  return [...new Set([configured ?? "root", "root", config.get("user") ?? "root"])];
}

/** ssh reports the local user if the config names none. */
function getConfiguredUser(config: SshConfig): string | undefined {
  const user = config.get("user");
  try {
    return user === userInfo().username ? undefined : user;
  } catch {
    // A container's user may have no name.
    return user;
  }
}

async function addJumpUser(jumpHost: string, sshUser: string | undefined, loginUser: string): Promise<string> {
  if (jumpHost.includes("@")) return jumpHost;
  const user = sshUser ?? getConfiguredUser(await readConfig(["--", `ssh://${jumpHost}`])) ?? loginUser;
  return `${user}@${jumpHost}`;
}

/** ProxyJump would not apply the options to the jump host. */
function formatProxy(jump: string, options: readonly string[]): string {
  const words = [...toFlags(options), "--", `ssh://${jump}`].map((word) => shellQuote(word).replaceAll("%", "%%"));
  return `ProxyCommand=ssh -W '[%h]:%p' ${words.join(" ")}`;
}

/** ssh expands a leading `~`. */
function listFileOptions({ identityFile, knownHostsFile }: SshTarget): string[] {
  return [
    ...(identityFile === undefined ? [] : ["IdentitiesOnly=yes", `IdentityFile=${quoteSshConfigPath(identityFile)}`]),
    ...(knownHostsFile === undefined
      ? []
      : [`UserKnownHostsFile=${quoteSshConfigPath(knownHostsFile)}`, "GlobalKnownHostsFile=/dev/null"]),
  ];
}

/** An update runs many short commands, so they share one connection per host. */
async function listSharingOptions(target: SshTarget, config: SshConfig, address: readonly string[]): Promise<string[]> {
  const { host, sshHost = host, identityFile, knownHostsFile, jumpHost } = target;
  // A login that needs a second factor works only through the user's open connection, which would ignore these options.
  const mayReuse = config.has("controlpath") && (identityFile ?? knownHostsFile ?? jumpHost) === undefined;
  if (mayReuse && (await querySsh(["-O", "check", ...address])) !== undefined) return ["ControlMaster=no"];
  // Behind two jump hosts, one address is two hosts.
  const route = hash("sha256", [sshHost, identityFile, knownHostsFile, jumpHost].join("\n")).slice(0, 12);
  return ["ControlMaster=auto", `ControlPath=${getScratchDirectory()}/${route}%C`, "ControlPersist=10"];
}

function toFlags(options: readonly string[]): string[] {
  return options.flatMap((option) => ["-o", option]);
}

/** Quotes a path for ssh_config(5) as a single word, with % tokens escaped. */
function quoteSshConfigPath(path: string): string {
  return `"${path.replaceAll("%", "%%").replaceAll(/["\\]/g, "\\$&")}"`;
}
