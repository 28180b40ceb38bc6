/** Compares a backup directory between the members' hosts. Any member may write the next backup, and any may be lost. */
import { randomUUID } from "node:crypto";
import { shellQuote } from "@quorumkit/schema";
import { runRemoteOrThrow, type SshTarget } from "./ssh.ts";

/** A directory is shared if the other hosts read what the first one writes. */
export interface SharingProblem<Host> {
  /** The hosts that do not read the probe file, or the first host if it cannot write one. */
  hosts: Host[];
  operation: "read" | "write";
}

const probePrefix = ".quorumkit-probe-";
const readAttempts = 3;

/**
 * Writes a probe file on the first host, reads it on the others, and removes it.
 * @throws if a host cannot be reached
 */
export async function findSharingProblem<Host extends SshTarget>(
  [writer, ...readers]: readonly Host[],
  directory: string,
  serviceUser: string,
): Promise<SharingProblem<Host> | undefined> {
  if (writer === undefined || readers.length === 0) return undefined;
  const token = randomUUID();
  const file = `"$directory/${probePrefix}${token}"`;
  // A directory that does not exist yet will be created on the file system of its nearest ancestor.
  const locate = `directory=${shellQuote(directory)}; while [ ! -e "$directory" ]; do directory=$(dirname "$directory"); done`;
  const succeeds = async (host: Host, script: string, attempts = 1): Promise<boolean> => {
    const attempt = `${formatAsRootOrUser(`${locate}; ${script}`, serviceUser)} && echo yes && exit`;
    const retried = Array.from({ length: attempts }, () => attempt).join("\nsleep 1\n");
    return (await runRemoteOrThrow(host, `checking ${directory}`, `${retried}\ntrue`)) === "yes\n";
  };
  try {
    if (!(await succeeds(writer, `umask 022; echo ${token} > ${file}`))) return { hosts: [writer], operation: "write" };
    // Listing a directory makes an NFS client revalidate what it has cached about it.
    const read = `ls "$directory"; grep -q ${token} ${file}`;
    const results = await Promise.all(readers.map((host) => succeeds(host, read, readAttempts)));
    const hosts = readers.filter((_, index) => results[index] !== true);
    return hosts.length === 0 ? undefined : { hosts, operation: "read" };
  } finally {
    // The old files are those of a preview that was killed.
    const removeOld = `find "$directory/" -maxdepth 1 -name '${probePrefix}*' -mmin +10 -delete`;
    await succeeds(writer, `${removeOld}; rm ${file}`);
  }
}

/** The hosts whose directory has backups, but not the newest one. */
export interface OutdatedDirectories<Host> {
  hosts: Host[];
  newest: { host: Host; backup: string };
}

/**
 * Finds the hosts on which a restore would take an older set of backups. A host without any backups is not among them,
 * because a restore fails there.
 * @throws if a host cannot be reached
 */
export async function findOutdatedDirectories<Host extends SshTarget>(
  hosts: readonly Host[],
  directory: string,
  serviceUser: string,
): Promise<OutdatedDirectories<Host> | undefined> {
  const list = formatAsRootOrUser(`cd ${shellQuote(directory)} && ls full >&3 && { ls delta >&3; true; }`, serviceUser);
  const readNewest = async (host: Host) => {
    const names = await runRemoteOrThrow(host, `listing ${directory}`, `exec 3>&1; ${list} || true`);
    const backups = names.match(/^(?:full|delta)-\d{8}T\d{6}Z-\d+-\w+(?=\.json$)/gm) ?? [];
    return backups
      .sort(compareBackups)
      .slice(-1)
      .map((backup) => ({ host, backup }));
  };
  const readAll = async (some: readonly Host[]) => (await Promise.all(some.map(readNewest))).flat();
  const found = await readAll(hosts);
  const newest = found.toSorted((one, other) => compareBackups(one.backup, other.backup)).at(-1);
  if (newest === undefined) return undefined;
  const selectOlder = (listings: typeof found): Host[] =>
    listings.filter(({ backup }) => compareBackups(backup, newest.backup) < 0).map(({ host }) => host);
  // A running cluster may have written a backup to a shared directory between two listings.
  const outdated = selectOlder(await readAll(selectOlder(found)));
  return outdated.length === 0 ? undefined : { hosts: outdated, newest };
}

/** After its kind, a backup's ID has its time and its revision. */
function compareBackups(one: string, other: string): number {
  const dropKind = (id: string): string => id.slice(id.indexOf("-"));
  return dropKind(one).localeCompare(dropKind(other), "en", { numeric: true });
}

/**
 * Returns a command that runs a script silently as root or, if that fails, as the user. NFS may squash root, and the user
 * does not exist before the first deployment. The timeout is for a mount that hangs.
 */
function formatAsRootOrUser(script: string, user: string): string {
  const command = `timeout 30 sh -c ${shellQuote(script)}`;
  return `{ ${command} || runuser -u ${shellQuote(user)} -- ${command}; } >/dev/null 2>&1`;
}
