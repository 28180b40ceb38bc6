/** The failure planner: derives the impact of losing each node, zone and region from the spec. Pure. */
import { type ClusterSpec, parseDuration } from "@quorumkit/schema";
import type { HostRole } from "@quorumkit/schema/internal/concerns/hosts.ts";
import { getMaxGateways } from "../clustered.ts";
import { type Loss, getMemberLossImpact, membersByZone, type Quorum, getOutageImpact, noImpact } from "./loss.ts";
import { standbyLosses, standbyNotes, stretchedLosses, stretchedNotes } from "./regions.ts";

export interface LossPlan {
  losses: Loss[];
  /** The table's assumptions, and when each mode loses data. */
  notes: string[];
}

/** `spec` covers all regions. `kind` is the target, which a component's args may omit. */
export function planLosses(spec: ClusterSpec, kind = spec.target.kind): LossPlan {
  const gateways: Loss[] = getMaxGateways(spec) > 0 ? [{ kind: "gateway", ...noImpact }] : [];
  const { mode } = spec.regions;
  const { losses, notes } =
    mode === undefined
      ? planSingleRegionLosses(spec, kind)
      : mode === "standby"
        ? { losses: standbyLosses(spec), notes: standbyNotes(spec) }
        : { losses: stretchedLosses(spec), notes: stretchedNotes(spec) };
  const unnamed = losses.some((loss) => loss.kind === "zone" && loss.name === undefined);
  const option = mode === undefined ? "placement.zones" : "regions.list[].zones";
  const assumption =
    kind === "hosts"
      ? "Hosts without a zone are assumed to be in one zone."
      : `If ${option} lists no zones, all members are assumed to be in one zone.`;
  return { losses: [...gateways, ...losses], notes: [...notes, ...(unnamed ? [assumption] : [])] };
}

function planSingleRegionLosses(spec: ClusterSpec, kind: ClusterSpec["target"]["kind"]): LossPlan {
  const { members, consensus, placement } = spec;
  const external = consensus.mode === "external";
  const quorum: Quorum = {
    members,
    election: parseDuration(consensus.electionTimeout),
    onQuorumLoss: (left) => getOutageImpact(spec, left),
  };
  const outcome = (lost: number) => {
    if (!external) return getMemberLossImpact(lost, quorum);
    return { ...(lost < members ? noImpact : getOutageImpact(spec, 0)), data: "in the external etcd" };
  };
  const notes = external ? ["The fault tolerance of the external etcd is unknown and not included."] : [];
  const member: Loss = { kind: "member", ...outcome(1) };
  if (kind === "hosts") {
    const withRole = (role: HostRole) => spec.target.hosts.list.filter(({ roles }) => roles.includes(role));
    const [balancer, ...others] = spec.loadBalancer.enabled ? withRole("load-balancer") : [];
    const alone = balancer !== undefined && others.length === 0;
    const zones = [...Map.groupBy(withRole("member"), ({ zone }) => zone)].map(([name, { length }]): Loss => ({
      kind: "zone",
      name,
      ...outcome(length),
    }));
    return {
      losses: [...withRole("member").map(({ name }): Loss => ({ kind: "machine", name, ...outcome(1) })), ...zones],
      notes: alone
        ? [`Clients cannot connect while host ${balancer.name}, which has the only load balancer, is down.`]
        : [],
    };
  }
  // On these targets all nodes share one host, so zones are only labels.
  if (kind !== "kubernetes") return { losses: [member, { kind: "machine", ...outcome(members) }], notes };
  const zones = membersByZone(members, placement.zones).map(([name, lost]): Loss => ({
    kind: "zone",
    name,
    ...outcome(lost),
  }));
  return { losses: [member, ...zones, { kind: "region", name: placement.region, ...outcome(members) }], notes };
}

/** Returns the zone failures that the cluster does not tolerate. A host counts as a zone. */
export function getIntolerableZoneLosses({ losses }: LossPlan): Loss[] {
  return losses.filter(({ kind, tolerated }) => (kind === "zone" || kind === "machine") && !tolerated);
}
