/** What is seen to before members of a cluster are stopped and started one at a time. */
import { quorumOf } from "../../plan/clustered.ts";
import { type Context, refusalNote } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { isReady, isView, leaderOf, lookAround, type Sighting } from "./formation.ts";
import type { LeaderApi } from "./leader-last.ts";
import type { ClusterNode, NodeApi } from "./node-api.ts";

/** A member, as it was found. */
export interface RollingMember {
  id: string;
  ready: boolean;
  /** Whether it votes, as far as one that is ready says; undefined where none does. */
  voter: boolean | undefined;
  rolls: boolean;
  /** It counts for the quorum still, and is removed from the cluster by the same update. */
  leaving: boolean;
}

/** What to do before the first of them is stopped. */
type RollPlan =
  | { kind: "nothing" }
  /** None is ready: nothing can be lost, and an update has to be able to repair. */
  | { kind: "repair" }
  | { kind: "transfer"; to: string }
  | { kind: "refuse"; reason: string };

/** `members` in the order in which they roll; `leader` is the one that leads now, undefined where nobody knows one. */
export function planRoll(members: readonly RollingMember[], leader: string | undefined): RollPlan {
  const rolling = members.filter(({ rolls }) => rolls);
  // A lone node has nobody to lead.
  if (rolling.length === 0 || members.length < 2) return { kind: "nothing" };
  const ready = members.filter((member) => member.ready).length;
  if (ready === 0) return { kind: "repair" };
  const needed = quorumOf(members.length);
  const left = fewestReady(members);
  if (left < needed) return { kind: "refuse", reason: describeLoss(members, left, needed) };
  // Without a quorum nobody leads.
  if (ready < needed) return { kind: "nothing" };
  const last = rolling.at(-1);
  if (leader === undefined || leader === last?.id || !rolling.some(({ id }) => id === leader)) {
    return { kind: "nothing" };
  }
  const able = (member: RollingMember) => member.ready && member.voter !== false && !member.leaving;
  // One that doesn't roll spares the cluster a further election; else the one that rolls when all others are done.
  const target = members.find((member) => !member.rolls && able(member)) ?? rolling.findLast(able);
  return target === undefined || target.id === leader ? { kind: "nothing" } : { kind: "transfer", to: target.id };
}

/**
 * How many are ready when the fewest are, while one that is ready is stopped. Each is waited for before the next is
 * stopped, so that those which aren't ready now count as soon as they have rolled: that is how a cluster is repaired.
 */
function fewestReady(members: readonly RollingMember[]): number {
  const ready = new Set(members.filter((member) => member.ready).map(({ id }) => id));
  let fewest = members.length;
  for (const { id } of members.filter(({ rolls }) => rolls)) {
    if (ready.has(id)) fewest = Math.min(fewest, ready.size - 1);
    ready.add(id);
  }
  return fewest;
}

function describeLoss(members: readonly RollingMember[], left: number, needed: number): string {
  const missing = members.filter(({ ready }) => !ready).map(({ id }) => id);
  return (
    `the cluster can't do without any of its members now: ${left} of ${members.length} would be ready, and a quorum is ${needed}` +
    (missing.length === 0 ? "" : `; not ready: ${missing.join(", ")}`)
  );
}

/** One line for a preview: who is stopped and started, in which order. */
export function describeRoll(ids: readonly string[], all: number): string {
  const last = ids.at(-1) ?? "";
  if (all === 1) return `rolls ${last}, the only member: it does not answer meanwhile`;
  if (ids.length === 1) return `rolls ${last}; another member leads meanwhile`;
  return ids.length === all
    ? `rolls ${ids.join(", ")} one at a time; ${last} (then the leader) last`
    : `rolls ${ids.join(", ")} one at a time; a member that does not roll leads meanwhile`;
}

/** Who is looked at. */
export interface Scene {
  /** The nodes of now, in the order in which they roll. */
  nodes: readonly ClusterNode[];
  /** Ids of those that roll. */
  rolling: readonly string[];
  /** Ids of those that are removed later by the same update, and count for the quorum until then. */
  leaving?: readonly string[];
  /** Ids of those that are removed before any rolls, and count no more then. */
  gone?: readonly string[];
  /** Whoever stops them takes those first that aren't ready, whatever their place in `nodes`. */
  unreadyFirst?: boolean;
}

/** What was seen, and what follows. */
interface Outlook {
  plan: RollPlan;
  sightings: Sighting[];
}

/** How it is waited and told. */
export interface Manner extends Pick<Context, "log" | "signal"> {
  /** How long members may take to be ready, and a new leader to lead, in milliseconds. */
  patience: number;
}

/** Looks once. */
export async function look(api: NodeApi, scene: Scene, signal: AbortSignal): Promise<Outlook> {
  const sightings = await lookAround(api, scene.nodes, signal);
  return { plan: planScene(sightings, scene), sightings };
}

/** What has to be seen to before the first is stopped. Pure. */
export function planScene(
  sightings: readonly Sighting[],
  { nodes, rolling, leaving = [], gone = [], unreadyFirst = false }: Scene,
): RollPlan {
  const views = sightings.map(({ view }) => view).filter((view) => isView(view));
  const voters = new Set(views.flatMap((view) => view.members.filter(({ voter }) => voter).map(({ id }) => id)));
  const members = sightings
    .filter(({ node }) => !gone.includes(node.id))
    .map((sighting): RollingMember => ({
      id: sighting.node.id,
      ready: isReady(sighting),
      voter: views.length === 0 ? undefined : voters.has(sighting.node.id),
      rolls: rolling.includes(sighting.node.id),
      leaving: leaving.includes(sighting.node.id),
    }));
  if (unreadyFirst) members.sort((a, b) => Number(a.ready) - Number(b.ready));
  const strangers = [...voters].filter((id) => !nodes.some((node) => node.id === id));
  const all = [
    // A node that is planned and no member yet has no vote to lose.
    ...members.filter(({ voter }) => voter !== false),
    // Somebody let it in by hand; nobody here knows where it is.
    ...strangers.map((id) => ({ id, ready: false, voter: true, rolls: false, leaving: true })),
  ];
  return planRoll(all, leaderOf(sightings));
}

/**
 * Looks until members that have just been started are ready. Throws where the cluster can't do without one of those that
 * roll.
 */
export async function requireRoll(api: NodeApi, scene: Scene, { patience, signal }: Manner): Promise<Outlook> {
  const { seen: outlook } = await poll(
    () => look(api, scene, signal),
    ({ plan: { kind } }) => kind !== "refuse" && kind !== "repair",
    patience,
    signal,
  );
  if (outlook.plan.kind !== "refuse") return outlook;
  throw new Error(
    `${scene.rolling.join(", ")} can't be restarted: ${outlook.plan.reason}. Nothing was changed. ` +
      "Fix: set the changed options back and run pulumi up, which starts members that are down; then change them again.",
  );
}

/** Does what an outlook asks for, the leadership being moved to whoever rolls last, or doesn't roll. */
async function followPlan(api: LeaderApi, { plan, sightings }: Outlook, scene: Scene, manner: Manner): Promise<void> {
  await warnOfRepair(plan, manner);
  if (plan.kind !== "transfer") return;
  await moveLeadership(api, { to: plan.to, sightings }, manner);
  const others = scene.rolling.filter((id) => id !== plan.to).join(", ");
  await manner.log("info", `${plan.to} leads while ${others} restart`);
}

/** Says why an update goes on that holds nobody. */
export async function warnOfRepair({ kind }: RollPlan, { log }: Pick<Manner, "log">): Promise<void> {
  if (kind !== "repair") return;
  await log("warning", "no member is ready, so there is no leader to wait for: the update goes on, to bring them back");
}

/** Both. */
export async function prepareRoll(api: LeaderApi, scene: Scene, manner: Manner): Promise<void> {
  await followPlan(api, await requireRoll(api, scene, manner), scene, manner);
}

/** Lines for a preview about a plan that isn't followed yet. */
export function describePlan(plan: RollPlan): string[] {
  if (plan.kind === "refuse") return [`${refusalNote}${plan.reason}`];
  return plan.kind === "repair" ? ["no member is ready: they are restarted all the same"] : [];
}

async function moveLeadership(
  api: LeaderApi,
  { to, sightings }: { to: string; sightings: readonly Sighting[] },
  { patience, signal }: Manner,
): Promise<void> {
  const leader = leaderOf(sightings);
  const through = (sightings.find(({ node }) => node.id === leader) ?? sightings.find(isReady))?.node;
  if (through === undefined) throw new Error("no member is ready any more");
  await api.transfer(through, to, signal);
  const nodes = sightings.map(({ node }) => node);
  const { seen: after } = await poll(
    () => lookAround(api, nodes, signal),
    (seen) => leaderOf(seen) === to,
    patience,
    signal,
  );
  if (leaderOf(after) === to) return;
  throw new Error(`${to} does not lead, though ${through.id} handed the leadership to it. Nothing was changed`);
}
