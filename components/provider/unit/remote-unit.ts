/** Inspects, writes, starts and removes a systemd unit and its files, entirely over SSH. */
import { join } from "node:path";
import { shellQuote } from "@quorumkit/schema";
import { configFileName, unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import type { Context } from "../core/handler.ts";
import { createOwnerRecord, isOwnedBy, ownerFile, parseOwner } from "../core/ownership.ts";
import { requireDedicatedDirectory } from "../node/data-directory.ts";
import { type InstallTarget, removeUnusedPrograms } from "./install.ts";
import { getLogin, runRemote, runRemoteOrThrow, type SshTarget, UnreachableError } from "./ssh.ts";
import { formatIfActive } from "./unit-state.ts";

export interface RemoteState {
  active: boolean;
  unitText: string | undefined;
  ownerText: string | undefined;
  /** The requested files of the unit's config directory that exist, by name. */
  files: Record<string, string>;
}

function getUnitFile(name: string): string {
  return join("/etc/systemd/system", unitName(name));
}

/**
 * Reads the unit's status and files over a single connection.
 * @throws if the output or the owner record cannot be parsed
 */
export async function inspectUnit(target: SshTarget, name: string, fileNames: readonly string[]): Promise<RemoteState> {
  const show = (path: string) =>
    `if [ -f ${shellQuote(path)} ]; then base64 -w0 ${shellQuote(path)}; else printf -- -; fi; echo`;
  const paths = [getUnitFile(name), ...[ownerFile, ...fileNames].map((file) => join(unitConfigDirectory(name), file))];
  const script = [formatIfActive(name, "printf active"), "echo", ...paths.map(show)].join("\n");
  const action = `inspecting ${unitName(name)}`;
  const output = await runRemoteOrThrow(target, action, script);
  if (!new RegExp(`^(active)?\\n((-|[A-Za-z0-9+/=]*)\\n){${paths.length}}$`).test(output)) {
    throw new Error(
      `${action} on ${target.host} gave unexpected output. Fix: stop what the SSH user's profile runs in the background`,
    );
  }
  const [active, ...lines] = output.split("\n");
  const [unitText, ownerText, ...texts] = lines.map((line) =>
    line === "-" ? undefined : Buffer.from(line, "base64").toString(),
  );
  // Only here can the error say where the record is.
  parseOwner(ownerText, `${join(unitConfigDirectory(name), ownerFile)} on ${target.host}`);
  const found = fileNames.flatMap((file, index) => (texts[index] === undefined ? [] : [[file, texts[index]] as const]));
  return { active: active === "active", unitText, ownerText, files: Object.fromEntries(found) };
}

/** Returns a command that replaces a file atomically. */
export function formatWrite(path: string, text: string, mode: string, owner: string): string {
  const content = Buffer.from(text).toString("base64");
  const staged = shellQuote(`${path}.new`);
  return `printf %s '${content}' | base64 -d > ${staged}; chown ${shellQuote(owner)} ${staged}; chmod ${mode} ${staged}; sync ${staged}; mv -f ${staged} ${shellQuote(path)}`;
}

/** The script goes to standard input, because it contains secrets. It runs only if all of it has arrived. */
async function runScript(target: SshTarget, action: string, lines: readonly string[]): Promise<void> {
  await runRemoteOrThrow(target, action, "sh -eus", `{\numask 077\n${lines.join("\n")}\n}\n`);
}

/** Writes files into the unit's config directory. `undefined` removes a file. */
export async function writeUnitFiles(
  target: SshTarget,
  name: string,
  files: Readonly<Record<string, string | undefined>>,
  { mode, owner, group = owner }: { mode: string; owner: string; group?: string },
): Promise<void> {
  const lines = Object.entries(files).flatMap(([file, text]) => {
    const path = join(unitConfigDirectory(name), file);
    if (text === undefined) return [`rm -f ${shellQuote(path)}`];
    const parents = file.split("/").slice(0, -1);
    const directories = parents.map((_, depth) => join(unitConfigDirectory(name), ...parents.slice(0, depth + 1)));
    return [
      ...directories.map((directory) => `install -d -m 0750 -g ${shellQuote(group)} ${shellQuote(directory)}`),
      formatWrite(path, text, mode, `${owner}:${group}`),
    ];
  });
  if (lines.length > 0) await runScript(target, `writing the files of ${unitName(name)}`, lines);
}

/** One script does both, so that an interrupted update cannot leave a new unit file with the old process. */
export function restartUnit(target: SshTarget, name: string, unitText: string): Promise<void> {
  const unit = shellQuote(unitName(name));
  return runScript(target, `starting ${unitName(name)}`, [
    formatWrite(getUnitFile(name), unitText, "0644", "root:root"),
    `systemctl --quiet --no-reload enable ${unit}; systemctl daemon-reload`,
    // Reset the failed state so that earlier starts do not count.
    `systemctl reset-failed ${unit} 2>/dev/null || true`,
    `systemctl restart ${unit}`,
  ]);
}

export async function reloadUnit(target: SshTarget, name: string): Promise<void> {
  await runRemoteOrThrow(target, `reloading ${unitName(name)}`, `systemctl reload ${shellQuote(unitName(name))}`);
}

/** Call it last, so that the previous owner keeps the unit if anything fails. Returns the token for the resource's state. */
export async function claimUnit(
  target: InstallTarget,
  name: string,
  { ownerText }: RemoteState,
  { urn, token }: { urn: string; token: unknown },
): Promise<string> {
  await runRemoteOrThrow(target, "removing unused programs", removeUnusedPrograms(target));
  if (typeof token === "string" && parseOwner(ownerText)?.token === token) return token;
  const claim = createOwnerRecord(urn);
  await writeUnitFiles(target, name, { [ownerFile]: claim.text }, { mode: "0600", owner: "root" });
  return claim.token;
}

export function getOwnerUrn({ ownerText }: RemoteState): string {
  return parseOwner(ownerText)?.urn ?? "another resource";
}

/** The addresses of each cluster's hosts, as the preflight of this run has seen them. A destroy runs no preflight. */
export type ListedHosts = Map<string, readonly string[]>;

interface Deletion {
  cluster: string;
  listed: ListedHosts;
  /** The ownership token in the resource's state. */
  token: unknown;
  remove: () => Promise<void>;
}

/** Removes a unit unless another resource has adopted it. An unreachable host is skipped only if the user has given it up. */
export async function deleteUnit(
  target: SshTarget & { away?: boolean | undefined },
  name: string,
  { cluster, listed, token, remove }: Deletion,
  { log }: Pick<Context, "log">,
): Promise<void> {
  let remote: RemoteState;
  try {
    remote = await inspectUnit(target, name, []);
  } catch (error) {
    if (!(error instanceof UnreachableError)) throw error;
    const hasLeft = listed.get(cluster)?.includes(target.host) === false;
    if (!hasLeft && target.away !== true && process.env["QUORUMKIT_DELETE_UNREACHABLE"] !== "true") {
      const advice = "To leave the unit on that host, run this again with QUORUMKIT_DELETE_UNREACHABLE=true.";
      throw new UnreachableError(`${error.message}\n${advice}`, { cause: error });
    }
    const risk = "If the host is not destroyed, erase it or rotate the keys, because it has the cluster's secrets";
    await log("warning", `${unitName(name)} was not removed from ${target.host}, which is unreachable. ${risk}`);
    return;
  }
  if (isOwnedBy(remote.ownerText, token)) await remove();
  else await log("info", `the unit was not stopped: it now belongs to ${getOwnerUrn(remote)}`);
}

/** Stops and removes a unit with these files, and deletes the directory `data` if given. */
export async function removeUnit(
  target: InstallTarget,
  name: string,
  fileNames: readonly string[],
  data?: string,
): Promise<void> {
  const { user } = await getLogin(target);
  if (data !== undefined) requireDedicatedDirectory(data, [`/home/${user}`, target.installDirectory]);
  const unit = shellQuote(unitName(name));
  const directory = unitConfigDirectory(name);
  const files = [getUnitFile(name), ...[ownerFile, ...fileNames].map((file) => join(directory, file))];
  const script = [
    `systemctl disable --no-reload --now ${unit} 2>/dev/null || systemctl stop ${unit} 2>/dev/null || true`,
    formatIfActive(name, `echo ${unit} is still running >&2; exit 1`),
    `rm -f ${files.map(shellQuote).join(" ")}`,
    `find ${shellQuote(directory)} -type d -empty -delete 2>/dev/null || true`,
    "systemctl daemon-reload",
    `systemctl reset-failed ${unit} 2>/dev/null || true`,
    data === undefined ? "" : removeUnlessUsed(data),
    removeUnusedPrograms(target),
  ];
  await runRemoteOrThrow(target, `removing ${unitName(name)}`, script.join("\n"));
}

/** systemd retries forever, so stop waiting for a new config after this many restarts. */
const maxRestarts = 3;

/** Returns true if the unit has failed or is in a restart loop. */
export async function hasFailed(target: SshTarget, name: string): Promise<boolean> {
  const unit = shellQuote(unitName(name));
  const { stdout } = await runRemote(target, `systemctl show --property=ActiveState,NRestarts ${unit}`);
  const restarts = /^NRestarts=(\d+)$/m.exec(stdout)?.[1];
  return /^ActiveState=failed$/m.test(stdout) || Number(restarts ?? 0) >= maxRestarts;
}

export async function readJournal(target: SshTarget, name: string): Promise<string> {
  const { stdout } = await runRemote(target, `journalctl -u ${shellQuote(unitName(name))} -n 25 --no-pager -o cat`);
  return stdout.trim();
}

/** Returns a command that deletes a data directory, unless the config of another node names it or a path below it. */
function removeUnlessUsed(directory: string): string {
  const escaped = directory.replace(/\/+$/, "").replace(/[\\^$.*+?()[{|]/g, "\\$&");
  const pattern = shellQuote(`: ["']?${escaped}([/"']|$)`);
  const isUsed = `grep -qsE -- ${pattern} ${unitConfigDirectory("*")}/${configFileName}`;
  const path = shellQuote(directory);
  // A mount point cannot be removed, so directories that remain are no error.
  const removeFiles = `find ${path} -xdev ! -type d -delete`;
  const removeDirectories = `find ${path} -xdev -type d -empty -delete 2>/dev/null || true`;
  return `if [ -e ${path} ] && ! ${isUsed}; then ${removeFiles}; ${removeDirectories}; fi`;
}
