/** The preflight's rules that compare the hosts with each other, and with those of the previous update. Pure. */
import { type CheckedHost, describeHost } from "./host-facts.ts";

export interface HostChange {
  current: readonly CheckedHost[];
  /** The members' hosts that have left the list, or whose name has a new address. */
  former: readonly CheckedHost[];
  /** Whether a member with data stays. */
  keepsData: boolean;
}

function listHosts(hosts: readonly CheckedHost[]): string {
  return hosts.map(({ host }) => describeHost(host)).join(", ");
}

/** Rejects a change of the members' hosts that would leave their data behind. */
export function checkMoves({ current, former, keepsData }: HostChange, restores: boolean): string[] {
  const withData = former.filter(({ facts }) => facts?.hasData !== false);
  if (withData.length === 0) return [];
  const running = withData.filter(({ facts }) => facts?.runsMember === true);
  const findSuccessor = (old: CheckedHost) => current.find(({ host }) => host.name === old.host.name && host.member);
  const moved = former.filter(findSuccessor);
  // Removing the old unit may delete the data of the new one.
  const aliased = moved.find((old) => old.facts?.hasData === true && findSuccessor(old)?.facts?.hasData === true);
  if (aliased !== undefined) {
    return [
      `${describeHost(aliased.host)} has data at its old and its new address, which may be the same host. Fix: revert its address, which the data depends on`,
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
