/** `quorumkit:host:HostPreflight`: checks every host in each preview and update, before any of them is changed. */
import type * as z from "zod";
import { hostPreflightInputs } from "../../resources/host/inputs/units.ts";
import { rejectClusterRename } from "../cluster/cluster-rename.ts";
import { createHandler } from "../core/create-handler.ts";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { describeHost, type HostFacts, isSameHost, type PreflightHost, type readHostFacts } from "./host-facts.ts";
import { architectures, prepareUploads } from "./install.ts";
import { admitOnLeavingHost } from "./leaving-hosts.ts";
import { checkBackupDirectories } from "./preflight-backups.ts";
import type { ListedHosts } from "./remote-unit.ts";

type Inputs = z.output<typeof hostPreflightInputs>;

/** It has no facts if the host could not be checked. */
interface CheckedHost {
  host: PreflightHost;
  facts?: HostFacts;
  error?: string;
}

/** Nodes reject each other's requests, and Pulumi's, at a difference of 5 s. */
const maxClockOffset = 2_500;

const mebibyte = 2 ** 20;
const requiredSpace = { config: 16 * mebibyte, data: 512 * mebibyte, programs: 1_024 * mebibyte };

export function hostPreflight(
  listed: ListedHosts,
  readFacts: typeof readHostFacts,
  download = prepareUploads,
): Handler {
  /** A download that fails stops the update here, before any host is changed. */
  const prepareHosts = async (context: Context, inputs: Inputs, old: Properties): Promise<Properties> => {
    await Promise.all(inputs.hosts.map((host) => download(host, context)));
    const addresses = inputs.hosts.map(({ host }) => host);
    await Promise.all(listLeavingHosts(old, inputs).map((host) => admitOnLeavingHost(host, inputs.cluster, addresses)));
    return { ...inputs, previousHosts: listPreviousHosts(old, inputs), emptyAt: 0 };
  };

  return createHandler(hostPreflightInputs, {
    outputs: ["previousHosts", "emptyAt"],
    getId: ({ cluster }) => cluster,
    predictOutputs: (old, news) => ({ previousHosts: listPreviousHosts(old, readInputs(hostPreflightInputs, news)) }),

    async checkLive({ unknowns, log }, olds, news) {
      if ((unknowns?.size ?? 0) > 0) {
        await log("info", "the hosts will be checked during the update, once their options are known");
        return [];
      }
      const renamed = rejectClusterRename(olds, news);
      if (renamed.length > 0) return renamed;
      const inputs = readInputs(hostPreflightInputs, news);
      const { cluster, hosts } = inputs;
      listed.set(cluster, [...(listed.get(cluster) ?? []), ...hosts.map(({ host }) => host)]);
      const before = olds === undefined ? undefined : readInputs(hostPreflightInputs, olds);
      const members = (before?.hosts ?? []).filter(({ member }) => member);
      const leaving = members.filter((old) => !hosts.some((host) => isSameHost(host, old)));
      const check = (host: PreflightHost): Promise<CheckedHost> =>
        readFacts(host, [...listSpaceNeeds(host).keys()]).then(
          (facts) => ({ host, facts }),
          (error: unknown) => ({ host, error: (error as Error).message }),
        );
      const [current, former] = await Promise.all([Promise.all(hosts.map(check)), Promise.all(leaving.map(check))]);
      const problems = current.flatMap((each) =>
        listHostProblems(each).map((text) => `${describeHost(each.host)}: ${text}`),
      );
      // A host that returns to the list may still have the files of a removed member.
      const keepsData = current.some(
        ({ host, facts }) => facts?.hasData === true && members.some((old) => isSameHost(host, old)),
      );
      if (problems.length === 0) {
        problems.push(...checkMoves(inputs, { current, former, keepsData }));
        problems.push(...(await checkBackupDirectories({ before, inputs, keepsData }, { log })));
      }
      // Pulumi would print the value of a known property, which is the entire list.
      return problems.map((reason) => ({ property: "hosts[]", reason }));
    },

    async create(context, inputs) {
      const state = await prepareHosts(context, inputs, {});
      const members = await Promise.all(inputs.hosts.filter(({ member }) => member).map((host) => readFacts(host, [])));
      const isEmpty = members.every(({ hasData, runsMember }) => !hasData && !runsMember);
      return isEmpty ? { ...state, emptyAt: Date.now() } : state;
    },

    update: prepareHosts,
  });
}

function listLeavingHosts(old: Properties, { hosts }: Inputs): PreflightHost[] {
  const before = hostPreflightInputs.safeParse(old).data?.hosts ?? [];
  return before.filter((leaving) => !hosts.some(({ host }) => host === leaving.host));
}

/** The addresses stay in the output until others leave, because the update may be retried. */
function listPreviousHosts(old: Properties, inputs: Inputs): unknown {
  const leaving = listLeavingHosts(old, inputs);
  return leaving.length > 0 ? leaving.map(({ host }) => host) : (old["previousHosts"] ?? []);
}

function listSpaceNeeds(
  { installDirectory, dataDirectories }: PreflightHost,
  needsUpload = false,
): Map<string, number> {
  return new Map([
    ["/etc/quorumkit", requiredSpace.config],
    [installDirectory, needsUpload ? requiredSpace.programs : requiredSpace.data],
    ...dataDirectories.map((path) => [path, requiredSpace.data] as const),
  ]);
}

function listHostProblems({ host, facts, error }: CheckedHost): string[] {
  if (facts === undefined) {
    return [`${error ?? ""}\nIf the host is lost, replace it in target.hosts.list.`];
  }
  const { machine, missing, freeBytes, busyPorts, clockOffset, needsUpload } = facts;
  const toMebibytes = (bytes: number): string => `${Math.floor(bytes / mebibyte)} MiB`;
  const problems = missing.map((what) => `${what} is missing. Fix: install or create it on the host`);
  if (!(machine in architectures)) problems.push(`its architecture is ${machine}, but it must be x86_64 or aarch64`);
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

interface HostChange {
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
function checkMoves({ restores }: Inputs, { current, former, keepsData }: HostChange): string[] {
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
