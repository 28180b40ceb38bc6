/** The preflight's rules for backups in directories. */
import type * as z from "zod";
import type { hostPreflightInputs } from "../../resources/host/inputs/units.ts";
import type { Context } from "../core/handler.ts";
import { findOutdatedDirectories, findSharingProblem, type SharingProblem } from "./backup-directories.ts";
import { describeHost, describeHosts, isSameHost, type PreflightHost } from "./host-facts.ts";

type Inputs = z.output<typeof hostPreflightInputs>;

interface BackupChange {
  /** Undefined for a new stack. */
  before: Inputs | undefined;
  inputs: Inputs;
  /** Whether a member with data stays. */
  keepsData: boolean;
}

/** Returns the reasons to reject the update. */
export async function checkBackupDirectories(change: BackupChange, { log }: Pick<Context, "log">): Promise<string[]> {
  const { before, inputs, keepsData } = change;
  const { backupDirectory, copyDirectories = [], restoreDirectory, serviceUser } = inputs;
  const members = inputs.hosts.filter(({ member }) => member);
  if (members.length < 2) return [];
  const stays = (host: PreflightHost): boolean =>
    before?.hosts.some((old) => old.member !== undefined && isSameHost(host, old)) === true;
  // A member that stays writes the probe file, so that a new host is the one that gets the blame.
  const hosts = [...members.filter(stays), ...members.filter((host) => !stays(host))];
  const willRestore = inputs.restores && !keepsData;
  const problems: string[] = [];

  const checkSharing = async (option: string, directory: string, isInUse: boolean): Promise<void> => {
    const problem = await findSharingProblem(hosts, directory, serviceUser);
    if (problem === undefined) return;
    const message = `${option} ${directory} ${describeSharingProblem(problem, hosts, serviceUser)}`;
    // A fault that the cluster already has must not block its upgrade or repair.
    if (isInUse && !willRestore && problem.hosts.some(stays)) await log("warning", message);
    else problems.push(message);
  };
  if (backupDirectory !== undefined) {
    await checkSharing("backup.storage.path", backupDirectory, before?.backupDirectory === backupDirectory);
  }
  for (const directory of copyDirectories) {
    // Earlier releases did not record the copies.
    await checkSharing("the backup.copies path", directory, before?.copyDirectories?.includes(directory) ?? true);
  }
  if (willRestore && restoreDirectory !== undefined) {
    problems.push(...(await checkRestoreSource(members, restoreDirectory, serviceUser)));
  }
  return problems;
}

function describeSharingProblem(
  { hosts, operation }: SharingProblem<PreflightHost>,
  members: readonly PreflightHost[],
  serviceUser: string,
): string {
  const writer = describeHosts(members.slice(0, 1));
  const finding =
    operation === "write"
      ? `cannot be proved to be shared: ${writer} cannot write a file there`
      : `is not shared: ${describeHosts(hosts)} cannot read a file that ${writer} wrote there`;
  return (
    `${finding}. Fix: mount the same writable file system there on every member's host, or use type: s3. ` +
    `If the share squashes root, create the user ${serviceUser} with the same UID on every host, and give it the directory`
  );
}

async function checkRestoreSource(
  members: readonly PreflightHost[],
  directory: string,
  serviceUser: string,
): Promise<string[]> {
  const outdated = await findOutdatedDirectories(members, directory, serviceUser);
  if (outdated === undefined) return [];
  const { host, backup } = outdated.newest;
  return [
    `restore.from ${directory} differs between the hosts: ${describeHost(host)} has the newest backup, ${backup}, ` +
      `which is missing on ${describeHosts(outdated.hosts)}. Fix: move the directory aside there, and copy that of ` +
      `host ${host.name} to every member's host. Do not merge them, because each has its own encryption key`,
  ];
}
