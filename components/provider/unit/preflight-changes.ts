/** The preflight's rules that compare the hosts with each other, and with those of the previous update. Pure. */
import {
  type CheckedHost,
  describeHost,
  describeHosts,
  isEmpty,
  isSameHost,
  type PreflightHost,
} from "./host-facts.ts";

export interface Findings {
  /** The reasons to reject the update. */
  problems?: string[];
  warnings?: string[];
}

export interface HostChange {
  /** The hosts of the previous update. */
  before: readonly PreflightHost[];
  current: readonly CheckedHost[];
  /** The members' hosts that have left the list, or whose name has a new address. */
  former: readonly CheckedHost[];
  /** Whether a member with data stays. */
  keepsData: boolean;
}

function listHosts(hosts: readonly CheckedHost[]): string {
  return describeHosts(hosts.map(({ host }) => host));
}

/** A fault that the cluster already has must not block its upgrade or repair. */
function report(message: string, isDeployed: boolean): Findings {
  return isDeployed ? { warnings: [message] } : { problems: [message] };
}

function stays({ host }: CheckedHost, { before }: HostChange): boolean {
  return before.some((old) => isSameHost(host, old));
}

export function checkDistinctMachines(change: HostChange): Findings[] {
  const machines = Map.groupBy(
    change.current.filter(({ facts }) => facts),
    ({ facts }) => facts?.instance,
  );
  return [...machines.values()]
    .filter((hosts) => hosts.length > 1)
    .map((hosts) =>
      report(
        `${listHosts(hosts)} are the same machine. Fix: list each machine once, and check ssh_host and your SSH config`,
        hosts.every((each) => stays(each, change)),
      ),
    );
}

/** @param minimum the version that every host needs */
export function checkGlibc(change: HostChange, minimum: string): Findings[] {
  return change.current.flatMap((each) => {
    if (each.facts === undefined) return [];
    const found = each.facts.glibc;
    const needed = each.host.minimumGlibc ?? minimum;
    if (found !== undefined && found.localeCompare(needed, "en", { numeric: true }) >= 0) return [];
    const message =
      `${describeHost(each.host)}: it has ${found === undefined ? "no glibc" : `glibc ${found}`}, but needs glibc ${needed} or later. ` +
      "Fix: install a distribution that docs/versions.md lists";
    return report(message, stays(each, change));
  });
}

/** It only warns, because `recover quorum` needs the units that the update installs. */
export function checkQuorum({ before, current, former, keepsData }: HostChange): Findings {
  const members = before.filter(({ member }) => member);
  const lost = [...current, ...former].filter(
    (each) => members.some((old) => isSameHost(each.host, old)) && (each.facts === undefined || isEmpty(each)),
  );
  if (!keepsData || 2 * lost.length < members.length) return {};
  const warning =
    `${lost.length} of ${members.length} members are unreachable or have no data: ${listHosts(lost)}. ` +
    "If the cluster has lost its quorum, this update installs the members and then fails. " +
    "Fix: after that, run `npx quorumkit recover quorum`, and update again (docs/runbooks/procedures/quorum-lost.md)";
  return { warnings: [warning] };
}

/** An empty directory may be the mount point of a disk that is missing. */
export function checkEmptyMembers(change: HostChange): Findings {
  const empty = change.current.filter((each) => each.facts?.hasData === false && stays(each, change));
  const warnings = empty.flatMap(({ host }) =>
    host.member === undefined || !change.keepsData
      ? []
      : `${describeHost(host)} has no data in ${host.member.dataDirectory}, so its member starts empty and copies the data there. ` +
        "If a disk belongs there, mount it first",
  );
  // checkQuorum reports a lost majority.
  return 2 * warnings.length < change.before.filter(({ member }) => member).length ? { warnings } : {};
}

/** Rejects new addresses that the members could not announce to their cluster. */
export function checkAddressChanges({ current, former }: Pick<HostChange, "current" | "former">): string[] {
  const moves = former.flatMap((old) => {
    const next = current.find(({ host }) => host.name === old.host.name && host.member);
    return next?.facts?.hasData === true && next.facts.hasMember ? { old, next } : [];
  });
  for (const { next } of moves) {
    const owner = moves.find(({ old }) => old.host.host === next.host.host)?.old.host.name;
    if (owner === undefined) continue;
    return [
      `${describeHost(next.host)} has the former address of host ${owner}, and the cluster allows each address only once. ` +
        `Fix: first move host ${owner} to an unused address, while you list host ${next.host.name} at its former address with away: true`,
    ];
  }
  const serving = moves.filter(({ old, next }) => old.facts?.runsMember && old.facts.instance === next.facts?.instance);
  if (serving.length < 2) return [];
  const hosts = listHosts(serving.map(({ old }) => old));
  return [`${hosts} still serve at these addresses. Fix: change one address in each update`];
}

/** Rejects a change of the members' hosts that would leave their data behind. */
export function checkMoves({ current, former, keepsData }: HostChange, restores: boolean): string[] {
  const withData = former.filter(({ facts }) => facts?.hasData !== false);
  if (withData.length === 0) return [];
  const running = withData.filter(({ facts }) => facts?.runsMember === true);
  const findSuccessor = (old: CheckedHost) => current.find(({ host }) => host.name === old.host.name && host.member);
  const moved = former.filter(findSuccessor);
  const duplicated = moved.find((old) => old.facts?.hasData === true && findSuccessor(old)?.facts?.hasData === true);
  if (duplicated !== undefined) {
    return [
      `${describeHost(duplicated.host)} has data at its old address, and so has a different machine at its new one. Fix: shut down the old machine, or revert the address`,
    ];
  }
  if (!keepsData) {
    if (restores && running.length === 0) return [];
    return [
      `no member that stays has the cluster's data, which is on ${listHosts(withData)}. ` +
        "Fix: replace a few hosts at a time. If all of them are lost, set restore",
    ];
  }
  const problems = moved
    .filter((old) => running.includes(old))
    .map(
      (old) =>
        `${describeHost(old.host)} still runs its member, so its address cannot change. ` +
        "Fix: give the new host a different name. It then joins before the old one leaves",
    );
  if (problems.length > 0 || moved.length < 2) return problems;
  return [
    `${moved.length} members would start empty at the same time, and could not rejoin: ${listHosts(moved)}. ` +
      "Fix: give the new hosts different names",
  ];
}
