/** The checks and the leadership transfer that precede a rolling restart. */
import { quorumSize } from "../../plan/clustered.ts";
import { type Context, refusalNote } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { isReady, isView, leaderOf, lookAround, type Sighting } from "./formation.ts";
import type { LeaderApi } from "./leader-last.ts";
import type { ClusterNode, NodeApi } from "./node-api.ts";

/** A member's observed state and its part in the rollout. */
export interface RollingMember {
  id: string;
  ready: boolean;
  /** Whether a ready member reports it as a voter; undefined if no member reports a view. */
  voter: boolean | undefined;
  rolls: boolean;
  /** It still counts towards the quorum, but the same update removes it from the cluster. */
  leaving: boolean;
}

/** The action to take before the first member is stopped. */
type RollPlan =
  | { kind: "nothing" }
  /** No member is ready: there is nothing to lose, and an update must be able to repair the cluster. */
  | { kind: "repair" }
  | { kind: "transfer"; to: string }
  | { kind: "refuse"; reason: string };

/** `members` is in restart order. `leader` is the current leader, or undefined if unknown. */
export function planRoll(members: readonly RollingMember[], leader: string | undefined): RollPlan {
  const rolling = members.filter(({ rolls }) => rolls);
  // A single node has no leadership to transfer.
  if (rolling.length === 0 || members.length < 2) return { kind: "nothing" };
  const ready = members.filter((member) => member.ready).length;
  if (ready === 0) return { kind: "repair" };
  const needed = quorumSize(members.length);
  const left = fewestReady(members);
  if (left < needed) return { kind: "refuse", reason: describeLoss(members, left, needed) };
  // Without a quorum there is no leader.
  if (ready < needed) return { kind: "nothing" };
  const last = rolling.at(-1);
  if (leader === undefined || leader === last?.id || !rolling.some(({ id }) => id === leader)) {
    return { kind: "nothing" };
  }
  const able = (member: RollingMember) => member.ready && member.voter !== false && !member.leaving;
  // Prefer a member that does not restart, which saves an election; otherwise the one that restarts last.
  const target = members.find((member) => !member.rolls && able(member)) ?? rolling.findLast(able);
  return target === undefined || target.id === leader ? { kind: "nothing" } : { kind: "transfer", to: target.id };
}

/**
 * Returns the lowest number of ready members while a ready member is stopped. Each restart is awaited before the next, so an
 * unready member counts as ready once it has restarted. This allows a rollout to repair a cluster.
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

/** Returns a preview line that lists the members to restart, in order. */
export function describeRoll(ids: readonly string[], all: number): string {
  const last = ids.at(-1) ?? "";
  if (all === 1) return `rolls ${last}, the only member: it does not answer meanwhile`;
  if (ids.length === 1) return `rolls ${last}; another member leads meanwhile`;
  return ids.length === all
    ? `rolls ${ids.join(", ")} one at a time; ${last} (then the leader) last`
    : `rolls ${ids.join(", ")} one at a time; a member that does not roll leads meanwhile`;
}

/** The members involved in a rollout. */
export interface Scene {
  /** The current nodes, in restart order. */
  nodes: readonly ClusterNode[];
  /** IDs of the members to restart. */
  rolling: readonly string[];
  /** IDs of members that the same update removes later. They count towards the quorum until then. */
  leaving?: readonly string[];
  /** IDs of members that are removed before the first restart and no longer count. */
  gone?: readonly string[];
  /** Unready members are restarted first, regardless of their position in `nodes`. */
  unreadyFirst?: boolean;
}

/** The observed member statuses and the resulting action. */
interface Outlook {
  plan: RollPlan;
  sightings: Sighting[];
}

/** Timeout, logger and abort signal. */
export interface Manner extends Pick<Context, "log" | "signal"> {
  /** How long to wait for members to be ready and for a new leader, in milliseconds. */
  patience: number;
}

/** Probes the members once and plans the rollout. */
export async function look(api: NodeApi, scene: Scene, signal: AbortSignal): Promise<Outlook> {
  const sightings = await lookAround(api, scene.nodes, signal);
  return { plan: planScene(sightings, scene), sightings };
}

/** Returns the action to take before the first member is stopped. Pure. */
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
    // A planned node that is not a member yet has no vote to lose.
    ...members.filter(({ voter }) => voter !== false),
    // These members were added manually, so their addresses are unknown.
    ...strangers.map((id) => ({ id, ready: false, voter: true, rolls: false, leaving: true })),
  ];
  return planRoll(all, leaderOf(sightings));
}

/** Polls until recently started members are ready. Throws if the cluster cannot tolerate one of the restarts. */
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

/** Carries out a plan by transferring leadership to a member that restarts last or not at all. */
async function followPlan(api: LeaderApi, { plan, sightings }: Outlook, scene: Scene, manner: Manner): Promise<void> {
  await warnOfRepair(plan, manner);
  if (plan.kind !== "transfer") return;
  await moveLeadership(api, { to: plan.to, sightings }, manner);
  const others = scene.rolling.filter((id) => id !== plan.to).join(", ");
  await manner.log("info", `${plan.to} leads while ${others} restart`);
}

/** Logs why the update proceeds although no member is ready. */
export async function warnOfRepair({ kind }: RollPlan, { log }: Pick<Manner, "log">): Promise<void> {
  if (kind !== "repair") return;
  await log("warning", "no member is ready, so there is no leader to wait for: the update goes on, to bring them back");
}

/** Checks that the rollout is safe, then applies its plan. */
export async function prepareRoll(api: LeaderApi, scene: Scene, manner: Manner): Promise<void> {
  await followPlan(api, await requireRoll(api, scene, manner), scene, manner);
}

/** Returns preview lines for an action that has not been applied yet. */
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
