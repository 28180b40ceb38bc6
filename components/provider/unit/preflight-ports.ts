/** The preflight's rule that a member that joins and the other members can connect to each other. */
import { type CheckedHost, describeHost, isEmpty, isSameHost } from "./host-facts.ts";
import type { BlockedPort, Route } from "./peer-ports.ts";
import type { Findings, HostChange } from "./preflight-changes.ts";

export async function checkPeerPorts(
  { before, current, former, keepsData }: HostChange,
  findBlocked: (routes: readonly Route[]) => Promise<BlockedPort[]>,
): Promise<Findings> {
  const isRunning = ({ facts }: CheckedHost): boolean => facts?.runsMember === true;
  // A stopped member may start at any time, and then needs its ports.
  const members = current.filter((each) => each.host.member !== undefined && (isEmpty(each) || isRunning(each)));
  const routes = members.flatMap((from) =>
    members
      .filter((to) => to !== from && (isEmpty(from) || isEmpty(to)))
      .map((to) => ({ from: from.host, to: to.host })),
  );
  const blocked = routes.length === 0 ? [] : await findBlocked(routes);
  const messages = [...Map.groupBy(blocked, ({ to }) => to)].map(([to, ports]) => {
    const list = (describe: (port: BlockedPort) => string): string => [...new Set(ports.map(describe))].join(", ");
    return (
      `${describeHost(to)}: TCP port ${list(({ port }) => String(port))} cannot be reached from ` +
      `${list(({ from }) => describeHost(from))}: ${list(({ cause }) => cause)}. ` +
      "Fix: check its address, and open these ports to the other hosts in its firewall or security group"
    );
  });
  const oldMembers = [...current, ...former].filter(({ host }) =>
    before.some((old) => old.member && isSameHost(host, old)),
  );
  // A repair may succeed with the routes that work.
  const isRepair = keepsData && !oldMembers.every(isRunning);
  return isRepair ? { warnings: messages } : { problems: messages };
}
