/** Failure scenarios of multi-region clusters, for each mode. Pure. */
import {
  type ClusterSpec,
  failoverTimesOf,
  getInitialPrimary,
  inSeconds,
  parseDuration,
  type Region,
  regionsWithData,
  roundTripBetween,
  timingOf,
  votersOf,
  witnessesOf,
} from "@quorumkit/schema";
import { quorumSize } from "../clustered.ts";
import {
  type Loss,
  getMemberLossImpact,
  membersByZone,
  type LossImpact,
  type Quorum,
  getOutageImpact,
  noImpact,
} from "./loss.ts";

/** Returns the member and zone failures in a region that has `members` members of a quorum. */
function planLossesInRegion(spec: ClusterSpec, region: Region, members: number, quorum: Quorum): Loss[] {
  const zones = region.zones.length > 0 ? region.zones : spec.placement.zones;
  return [
    { kind: "member", name: region.name, ...getMemberLossImpact(1, quorum) },
    ...membersByZone(members, zones).map(([name, lost]): Loss => ({
      kind: "zone",
      name,
      region: region.name,
      ...getMemberLossImpact(lost, quorum),
    })),
  ];
}

/** One quorum over three regions. */
export function stretchedLosses(spec: ClusterSpec): Loss[] {
  const { members, regions } = spec;
  const voters = votersOf(regions, members);
  const quorum: Quorum = {
    members,
    election: timingOf(spec).election,
    onQuorumLoss: (left) => getOutageImpact(spec, left),
  };
  return [
    ...regions.list.flatMap((region): Loss[] => {
      const own = voters.get(region.name) ?? 0;
      return [
        ...planLossesInRegion(spec, region, own, quorum),
        { kind: "region", name: region.name, ...getMemberLossImpact(own, quorum) },
      ];
    }),
    { kind: "other", name: "two regions", ...getOutageImpact(spec, 1) },
  ];
}

export function stretchedNotes(spec: ClusterSpec): string[] {
  const { members, regions } = spec;
  const voters = [...votersOf(regions, members)].map(([name, count]) => `${name} ${count}`).join(", ");
  const times = regions.list.map((region) => writeLatencyMs(spec, region));
  const from = regions.list.map(({ name }, index) => `${name} ${times[index] ?? 0} ms`).join(", ");
  return [
    `Stretched: one quorum (${voters}). A write is acknowledged once two regions have it, so losing one region loses no writes.`,
    times.includes(undefined)
      ? "Write latency is unknown: measure the round-trip times and set regions.list[].round_trips."
      : `Cross-region latency added to each write, by origin: ${from}.`,
    describeFailoverTime(spec, "the leader's region", "election"),
  ];
}

/** The round trip to the leader, plus the leader's round trip to its nearest majority. */
function writeLatencyMs({ members, regions }: ClusterSpec, from: Region): number | undefined {
  const leader = getInitialPrimary(regions) ?? from;
  const voters = votersOf(regions, members);
  const trips = regions.list.flatMap((region) =>
    Array.from({ length: voters.get(region.name) ?? 0 }, () => roundTripBetween(leader, region)),
  );
  const known = trips.filter((trip) => trip !== undefined).sort((a, b) => a - b);
  if (known.length < trips.length) return undefined;
  return (roundTripBetween(from, leader) ?? 0) + (known[quorumSize(members) - 1] ?? 0);
}

/** One cluster per region. Any region may become the primary, so failures within a region assume that it is. */
export function standbyLosses(spec: ClusterSpec): Loss[] {
  const { regions, consensus } = spec;
  const { automatedFailover, rpoTarget } = regions.disasterRecovery;
  const failover: LossImpact = {
    tolerated: false,
    writes: automatedFailover ? `pause, up to ${inSeconds(failoverTimesOf(spec).total)}` : "stop until failover",
    reads: "stale during failover",
    data: automatedFailover ? `unreplicated writes lost, up to ${rpoTarget}` : "unreplicated writes lost",
    spare: "-",
  };
  const election = parseDuration(consensus.electionTimeout);
  const first = getInitialPrimary(regions);
  // Losing a region that hosts a witness leaves no spare witness.
  const spareWithout = (region: Region) => (witnessesOf(regions).includes(region) ? "no witness" : "1 witness");
  return [
    ...regionsWithData(regions).flatMap((region) =>
      planLossesInRegion(spec, region, region.members, {
        members: region.members,
        election,
        onQuorumLoss: () => failover,
      }),
    ),
    { kind: "witness", ...noImpact, spare: "no witness" },
    ...regions.list.map((region): Loss => ({
      kind: "region",
      name: region === first ? `${region.name} (primary)` : region.name,
      ...(region === first ? failover : noImpact),
      spare: spareWithout(region),
    })),
    {
      kind: "other",
      name: "two witnesses",
      ...noImpact,
      tolerated: false,
      writes: "stop",
      reads: "stale only",
      spare: "none",
    },
  ];
}

export function standbyNotes(spec: ClusterSpec): string[] {
  const { automatedFailover, lease } = spec.regions.disasterRecovery;
  return [
    "Standby: the primary acknowledges a write before replicating it. If its region is lost, so are the unreplicated writes; they are listed when the region returns.",
    `There is no regional failover until all three witness regions (${witnessesOf(spec.regions)
      .map(({ name }) => name)
      .join(", ")}) are deployed. The rows for regions and witnesses apply from then on.`,
    `A partitioned primary stops accepting writes within ${lease}. The rows for members and zones assume that their region is the primary.`,
    automatedFailover
      ? describeFailoverTime(spec, "the primary's region", "failover")
      : "regions.disaster_recovery.automated_failover is off: writes stop until you run `quorumkit regions fail-over`.",
  ];
}

function describeFailoverTime(spec: ClusterSpec, lost: string, step: string): string {
  const { takeOver, detection, ttl, total } = failoverTimesOf(spec);
  const { dns, disasterRecovery } = spec.regions;
  const rest =
    dns === undefined
      ? ", plus the time that clients need to find another region (regions.dns is not set)"
      : ` + DNS health checks ${inSeconds(detection)} + TTL ${inSeconds(ttl)} = ${inSeconds(total)}`;
  return `Recovery time if ${lost} is lost: ${step} ${inSeconds(takeOver)}${rest}; rto_target is ${disasterRecovery.rtoTarget}.`;
}
