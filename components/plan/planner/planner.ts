/** The failure planner: what the loss of each node, zone and region means, from the spec alone. Pure. */
import { type ClusterSpec, parseDuration } from "@quorumkit/schema";
import { mostGateways } from "../clustered.ts";
import { type Loss, losing, membersByZone, type Quorum, stopped, unfelt } from "./loss.ts";
import { standbyLosses, standbyNotes, stretchedLosses, stretchedNotes } from "./regions.ts";

/** What a spec bears. */
export interface LossPlan {
  losses: Loss[];
  /** What the table rests on, and what a mode loses when. */
  notes: string[];
}

/** `spec` is that of all regions. `kind` is its target: the args of a component needn't name it. */
export function planLosses(spec: ClusterSpec, kind = spec.target.kind): LossPlan {
  const gateways: Loss[] = mostGateways(spec) > 0 ? [{ kind: "gateway", ...unfelt }] : [];
  const { mode } = spec.regions;
  const { losses, notes } =
    mode === undefined
      ? inOnePlace(spec, kind)
      : mode === "standby"
        ? { losses: standbyLosses(spec), notes: standbyNotes(spec) }
        : { losses: stretchedLosses(spec), notes: stretchedNotes(spec) };
  const unnamed = losses.some((loss) => loss.kind === "zone" && loss.name === undefined);
  const option = mode === undefined ? "placement.zones" : "regions.list[].zones";
  return {
    losses: [...gateways, ...losses],
    notes: [...notes, ...(unnamed ? [`Where ${option} names no zones, members count as standing in one.`] : [])],
  };
}

function inOnePlace(spec: ClusterSpec, kind: ClusterSpec["target"]["kind"]): LossPlan {
  const { members, consensus, placement } = spec;
  const external = consensus.mode === "external";
  const quorum: Quorum = {
    members,
    election: parseDuration(consensus.electionTimeout),
    broken: (left) => stopped(spec, left),
  };
  const outcome = (lost: number) => {
    if (!external) return losing(lost, quorum);
    return { ...(lost < members ? unfelt : stopped(spec, 0)), data: "in the external etcd" };
  };
  const notes = external ? ["What the external etcd bears is not known here."] : [];
  const member: Loss = { kind: "member", ...outcome(1) };
  // Zones are labels there: all nodes share one machine.
  if (kind !== "kubernetes") return { losses: [member, { kind: "machine", ...outcome(members) }], notes };
  const zones = membersByZone(members, placement.zones).map(([name, lost]): Loss => ({
    kind: "zone",
    name,
    ...outcome(lost),
  }));
  return { losses: [member, ...zones, { kind: "region", name: placement.region, ...outcome(members) }], notes };
}

/** The losses of a zone that aren't borne. A machine stands in one zone. */
export function unborneZones({ losses }: LossPlan): Loss[] {
  return losses.filter(({ kind, borne }) => (kind === "zone" || kind === "machine") && !borne);
}
