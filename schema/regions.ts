/** Values derived from a spec's `regions`, shared by rules, plans and previews. */
import type { z } from "zod";
import type { regions } from "./concerns/regions.ts";
import { parseDuration } from "./kit/duration.ts";

type Regions = z.output<typeof regions>;

/** One item of `regions.list`. */
export type Region = Regions["list"][number];

/** Unauthenticated paths for DNS health checks. They return 200 or 503. */
export const regionChecks = {
  primary: "/api/v1/regions/primary",
  readable: "/api/v1/regions/readable",
  fresh: "/api/v1/regions/fresh",
} as const;

/** Returns the regions that hold data, in list order. */
export function regionsWithData({ list }: Pick<Regions, "list">): Region[] {
  return list.filter(({ role }) => role !== "witness");
}

/** Returns the initial primary region, or the leader's preferred region. */
export function getInitialPrimary({ list }: Pick<Regions, "list">): Region | undefined {
  return list.find(({ role }) => role === "primary");
}

/** Returns the three regions that run a witness in standby mode: dedicated witness regions first, then the first others. */
export function witnessesOf({ list }: Pick<Regions, "list">): Region[] {
  const witnesses = [...list.filter(({ role }) => role === "witness"), ...regionsWithData({ list })].slice(0, 3);
  return list.filter((region) => witnesses.includes(region));
}

/** Returns the voters per region in stretched mode: 1-1-1, 2-2-1 or 3-2-2, with the most in the leader's region. */
export function votersOf({ list }: Pick<Regions, "list">, members: number): Map<string, number> {
  const ordered = [...list].sort((a, b) => Number(b.role === "primary") - Number(a.role === "primary"));
  return new Map(ordered.map(({ name }, index) => [name, Math.ceil((members - index) / list.length)]));
}

/** Returns the round-trip time in ms: the longer one if both regions specify it, and undefined if neither does. */
export function roundTripBetween(a: Region, b: Region): number | undefined {
  if (a.name === b.name) return 0;
  const named = [a.roundTrips[b.name], b.roundTrips[a.name]].filter((time) => typeof time === "string");
  return named.length === 0 ? undefined : Math.max(...named.map(parseDuration));
}

/**
 * Returns how long the lease record must be unchanged before another region may acquire it. The margin allows for clock
 * drift.
 */
export function failoverDelayMilliseconds(leaseMilliseconds: number): number {
  return leaseMilliseconds * 1.2;
}

/** Raft timing for members that vote across regions, in milliseconds. */
export interface Timing {
  /** The longest round-trip time between two of their regions; 0 if none is specified. */
  roundTrip: number;
  heartbeat: number;
  election: number;
}

/** Witnesses have their own timing, because the primary's lease must outlast an election among them. */
const witnessTiming = { heartbeatInterval: "200ms", electionTimeout: "2s" };

/**
 * Returns the timing of the members in stretched mode, and otherwise of the witnesses. The heartbeat is at least one round
 * trip, and the election timeout at least ten.
 */
export function timingOf(spec: { regions: Regions; consensus: typeof witnessTiming }): Timing {
  const stretched = spec.regions.mode === "stretched";
  const sites = stretched ? spec.regions.list : witnessesOf(spec.regions);
  const { heartbeatInterval, electionTimeout } = stretched ? spec.consensus : witnessTiming;
  const roundTrip = Math.max(0, ...sites.flatMap((a) => sites.map((b) => roundTripBetween(a, b) ?? 0)));
  return {
    roundTrip,
    heartbeat: Math.max(parseDuration(heartbeatInterval), roundTrip),
    election: Math.max(parseDuration(electionTimeout), 10 * roundTrip),
  };
}
