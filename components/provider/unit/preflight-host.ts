/** The preflight's rules for a single host. Pure. */
import type { CheckedHost, PreflightHost } from "./host-facts.ts";
import { architectures } from "./install.ts";
import { NoResponseError } from "./ssh-errors.ts";

/** Nodes reject each other's requests, and Pulumi's, at a difference of 5 s. */
const maxClockOffset = 2_500;

const mebibyte = 2 ** 20;
const requiredSpace = { config: 16 * mebibyte, data: 512 * mebibyte, programs: 1_024 * mebibyte };

export function listSpaceNeeds(
  { installDirectory, dataDirectories }: PreflightHost,
  needsUpload = false,
): Map<string, number> {
  return new Map([
    ["/etc/quorumkit", requiredSpace.config],
    [installDirectory, needsUpload ? requiredSpace.programs : requiredSpace.data],
    ...dataDirectories.map((path) => [path, requiredSpace.data] as const),
  ]);
}

export function listHostProblems({ host, facts, error }: CheckedHost): string[] {
  if (facts === undefined) {
    const advice = error instanceof NoResponseError ? "\nIf the host is lost, replace it in target.hosts.list." : "";
    return [`${error?.message ?? ""}${advice}`];
  }
  const { architecture, missing, freeBytes, busyPorts, clockOffset, needsUpload } = facts;
  const toMebibytes = (bytes: number): string => `${Math.floor(bytes / mebibyte)} MiB`;
  const problems = missing.map((what) => `${what} is missing. Fix: install or create it on the host`);
  if (!(architecture in architectures))
    problems.push(`its architecture is ${architecture}, but it must be x86_64 or aarch64`);
  for (const { port, udp, option } of host.ports) {
    if (!busyPorts.includes(`tcp/${port}`) && !(udp && busyPorts.includes(`udp/${port}`))) continue;
    problems.push(`port ${port} is already in use. Fix: stop the process that uses it, or change ${option}`);
  }
  for (const [path, needed] of listSpaceNeeds(host, needsUpload)) {
    const free = freeBytes[path] ?? Number.NaN;
    if (free >= needed) continue;
    problems.push(
      `the disk of ${path} has ${toMebibytes(free)} free, but needs ${toMebibytes(needed)}. Fix: free or add disk space`,
    );
  }
  if (!(Math.abs(clockOffset) <= maxClockOffset)) {
    const offset = `${(Math.abs(clockOffset) / 1_000).toFixed(1)} s ${clockOffset > 0 ? "ahead of" : "behind"}`;
    problems.push(`its clock is ${offset} that of the host that runs Pulumi. Fix: synchronize both with NTP`);
  }
  return problems;
}
