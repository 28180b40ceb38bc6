/** `quorumkit:host:HostPreflight`: checks every host in each preview and update, before any of them is changed. */
import * as z from "zod";
import { hostPreflightInputs } from "../../resources/host/inputs/units.ts";
import { rejectClusterRename } from "../cluster/cluster-rename.ts";
import { createHandler } from "../core/create-handler.ts";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { pickPreviousInputs, readInputs } from "../core/inputs.ts";
import {
  type CheckedHost,
  describeHost,
  describeHosts,
  isSameHost,
  type PreflightHost,
  type readHostFacts,
} from "./host-facts.ts";
import { loadToolchain, prepareUploads } from "./install.ts";
import { admitOnLeavingHost } from "./leaving-hosts.ts";
import { findBlockedPorts } from "./peer-ports.ts";
import { checkBackupDirectories } from "./preflight-backups.ts";
import {
  checkAddressChanges,
  checkDistinctMachines,
  checkEmptyMembers,
  checkGlibc,
  checkMoves,
  checkQuorum,
  type Findings,
  type HostChange,
} from "./preflight-changes.ts";
import { listHostProblems, listSpaceNeeds } from "./preflight-host.ts";
import { checkPeerPorts } from "./preflight-ports.ts";
import type { ListedHosts } from "./remote-unit.ts";

/** The provider computes `machineIds`. It is an input as well as an output, because a check gets no outputs. */
const inputSchema = hostPreflightInputs.extend({ machineIds: z.record(z.string(), z.string()).default({}) });

type Inputs = z.output<typeof inputSchema>;

export function hostPreflight(
  listed: ListedHosts,
  readFacts: typeof readHostFacts,
  download = prepareUploads,
  findBlocked = findBlockedPorts,
): Handler {
  /** From the check of each resource to the completion of its inputs. */
  const computedInputs = new Map<string, Pick<Inputs, "machineIds">>();

  /** A download that fails stops the update here, before any host is changed. */
  const prepareHosts = async (context: Context, inputs: Inputs, old: Properties): Promise<Properties> => {
    await Promise.all(inputs.hosts.filter(({ away }) => !away).map((host) => download(host, context)));
    const addresses = inputs.hosts.map(({ host }) => host);
    await Promise.all(listLeavingHosts(old, inputs).map((host) => admitOnLeavingHost(host, inputs.cluster, addresses)));
    return { ...inputs, previousHosts: listPreviousHosts(old, inputs), emptyAt: 0 };
  };

  return createHandler(inputSchema, {
    outputs: ["previousHosts", "emptyAt", "machineIds"],
    getId: ({ cluster }) => cluster,
    predictOutputs: (old, news) => {
      const inputs = readInputs(inputSchema, news);
      return { previousHosts: listPreviousHosts(old, inputs), machineIds: inputs.machineIds };
    },

    async checkLive({ urn, unknowns, log }, olds, news) {
      if ((unknowns?.size ?? 0) > 0) {
        await log("info", "the hosts will be checked during the update, once their options are known");
        return [];
      }
      const renamed = rejectClusterRename(olds, news);
      if (renamed.length > 0) return renamed;
      const wanted = readInputs(inputSchema, news);
      const { cluster } = wanted;
      listed.set(cluster, [...(listed.get(cluster) ?? []), ...wanted.hosts.map(({ host }) => host)]);
      const recorded = olds === undefined ? undefined : readInputs(inputSchema, olds);
      const away = wanted.hosts.filter((host) => host.away);
      const neverDeployed = away.filter((host) => !recorded?.hosts.some((old) => isSameHost(host, old)));
      if (neverDeployed.length > 0) {
        const reason = `${describeHosts(neverDeployed)} cannot be away, because nothing is deployed at that address. Fix: remove away`;
        return [{ property: "hosts[]", reason }];
      }
      if (away.length > 0)
        await log("warning", `${describeHosts(away)} is away, so no change or revocation reaches it`);
      const isPresent = ({ name }: PreflightHost): boolean => !away.some((host) => host.name === name);
      const inputs = { ...wanted, hosts: wanted.hosts.filter(isPresent) };
      const inspected = await inspectHosts(inputs.hosts, recorded?.hosts.filter(isPresent) ?? [], readFacts);
      const { current, former, previous } = followMoves(inspected, recorded?.machineIds ?? {});
      const before = recorded && { ...recorded, hosts: previous };
      const awayIds = Object.entries(recorded?.machineIds ?? {}).filter(([name]) =>
        away.some((host) => host.name === name),
      );
      computedInputs.set(urn, { machineIds: { ...Object.fromEntries(awayIds), ...getMachineIds(current) } });
      const addressProblems = checkAddressChanges(inspected);
      if (addressProblems.length > 0) return addressProblems.map((reason) => ({ property: "hosts[]", reason }));
      const problems = current.flatMap((each) =>
        listHostProblems(each, former).map((text) => `${describeHost(each.host)}: ${text}`),
      );
      const add = async (...findings: Findings[]): Promise<void> => {
        problems.push(...findings.flatMap((each) => each.problems ?? []));
        for (const warning of findings.flatMap((each) => each.warnings ?? [])) await log("warning", warning);
      };
      const change = toChange(previous, current, former);
      await add(...checkDistinctMachines(change), ...checkGlibc(change, (await loadToolchain()).hostGlibcVersion));
      if (problems.length === 0) {
        problems.push(...checkMoves(change, inputs.restores));
        problems.push(...(await checkBackupDirectories({ before, inputs, keepsData: change.keepsData }, { log })));
      }
      if (problems.length === 0) {
        await add(
          checkQuorum(change),
          checkEmptyMembers(change),
          await checkPeerPorts(change, (routes) => findBlocked(cluster, routes)),
        );
      }
      // Pulumi would print the value of a known property, which is the entire list.
      return problems.map((reason) => ({ property: "hosts[]", reason }));
    },

    completeInputs: (_context, olds) => pickPreviousInputs(olds, "machineIds"),
    completeInputsLive: ({ urn }, olds) => computedInputs.get(urn) ?? pickPreviousInputs(olds, "machineIds"),

    async create(context, inputs) {
      const state = await prepareHosts(context, inputs, {});
      const members = await Promise.all(inputs.hosts.filter(({ member }) => member).map((host) => readFacts(host, [])));
      const isEmpty = members.every(({ hasData, runsMember }) => !hasData && !runsMember);
      return isEmpty ? { ...state, emptyAt: Date.now() } : state;
    },

    update: prepareHosts,
  });
}

/** Of the hosts that leave, it inspects the members, and those whose address stays in the list. */
async function inspectHosts(
  hosts: readonly PreflightHost[],
  before: readonly PreflightHost[],
  readFacts: typeof readHostFacts,
) {
  const leaving = before
    .filter((old) => !hosts.some((host) => isSameHost(host, old)))
    .filter((old) => old.member !== undefined || hosts.some(({ host }) => host === old.host));
  const inspect = (host: PreflightHost): Promise<CheckedHost> =>
    readFacts(host, [...listSpaceNeeds(host).keys()]).then(
      (facts) => ({ host, facts }),
      (error: unknown) => ({ host, error: error as Error }),
    );
  const [current, former] = await Promise.all([Promise.all(hosts.map(inspect)), Promise.all(leaving.map(inspect))]);
  return { current, former, previous: [...before] };
}

type InspectedHosts = Awaited<ReturnType<typeof inspectHosts>>;

/** Treats a member's machine that has a new address, and still has its data, as a host that stays. */
function followMoves({ current, former, previous }: InspectedHosts, machineIds: Inputs["machineIds"]): InspectedHosts {
  const findMoved = (old: PreflightHost): PreflightHost | undefined => {
    const { host, facts } = current.find((each) => each.host.name === old.name) ?? {};
    const atOldAddress = former.find((each) => each.host === old)?.facts;
    const isOtherMember = facts?.hasMember === true && atOldAddress?.hasMember === false;
    // A copy of the disk has the same machine ID.
    const isCopy = atOldAddress?.hasData === true && !isOtherMember && atOldAddress.instance !== facts?.instance;
    const isSameMachine = facts?.machineId === (machineIds[old.name] ?? facts?.machineId);
    return facts?.hasData === true && isSameMachine && !isCopy ? host : undefined;
  };
  return {
    current,
    former: former.filter(({ host }) => findMoved(host) === undefined),
    previous: previous.map((old) => ({ ...old, host: findMoved(old)?.host ?? old.host })),
  };
}

function toChange(before: readonly PreflightHost[], current: CheckedHost[], former: CheckedHost[]): HostChange {
  // A host that returns to the list may still have the files of a removed member.
  const keepsData = current.some(
    ({ host, facts }) => facts?.hasData === true && before.some((old) => old.member && isSameHost(host, old)),
  );
  return { before, current, former: former.filter(({ host }) => host.member), keepsData };
}

function getMachineIds(hosts: readonly CheckedHost[]): Record<string, string> {
  return Object.fromEntries(
    hosts.flatMap(({ host, facts }) => (facts?.machineId ? [[host.name, facts.machineId]] : [])),
  );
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
