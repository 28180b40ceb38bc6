/** The preflight's rules for a single host. Pure. */
import type { CheckedHost, HostFacts, PreflightHost } from "./host-facts.ts";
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

function isBusy({ port, udp }: PreflightHost["ports"][number], { busyPorts }: HostFacts): boolean {
  return busyPorts.includes(`tcp/${port}`) || (udp && busyPorts.includes(`udp/${port}`));
}

/** @param former the hosts that leave, whose units may still have the ports */
export function listHostProblems({ host, facts, error }: CheckedHost, former: readonly CheckedHost[]): string[] {
  if (facts === undefined) {
    const advice =
      error instanceof NoResponseError
        ? "\nIf the host is lost, replace it in target.hosts.list. If it will return, set away: true."
        : "";
    return [`${error?.message ?? ""}${advice}`];
  }
  const { architecture, missing, freeBytes, clockOffset, needsUpload } = facts;
  const toMebibytes = (bytes: number): string => `${Math.floor(bytes / mebibyte)} MiB`;
  const problems = missing.map((what) => `${what} is missing. Fix: install or create it on the host`);
  if (!(architecture in architectures))
    problems.push(`its architecture is ${architecture}, but it must be x86_64 or aarch64`);
  const busy = host.ports.filter((port) => isBusy(port, facts));
  const renamed = former.find((old) => old.host.name !== host.name && old.facts?.instance === facts.instance);
  const foreign = busy.filter((port) => isBusy(port, renamed?.facts ?? facts));
  if (renamed !== undefined && foreign.length < busy.length) {
    problems.push(
      `it still runs its node under the name ${renamed.host.name}, and a host cannot be renamed in place. ` +
        "Fix: restore that name, or give the new name to a different machine",
    );
  }
  for (const { port, option } of foreign) {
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
