/** What follows from `regions` of a spec, for rules, plans and previews alike. */
import type { z } from "zod";
import type { regions } from "./concerns/regions.ts";
import { parseDuration } from "./kit/duration.ts";

type Regions = z.output<typeof regions>;

/** One item of `regions.list`. */
export type Region = Regions["list"][number];

/** Paths for health checks of DNS, without a credential: 200 or 503. */
export const regionChecks = { primary: "/api/v1/regions/primary", readable: "/api/v1/regions/readable" } as const;

/** The regions that hold data, in the order of the list. */
export function regionsWithData({ list }: Pick<Regions, "list">): Region[] {
  return list.filter(({ role }) => role !== "witness");
}

/** Where the primary began, or where the leader is kept. */
export function firstPrimaryOf({ list }: Pick<Regions, "list">): Region | undefined {
  return list.find(({ role }) => role === "primary");
}

/** The three places that have a witness each in mode standby: those that are there for it, then the first others. */
export function witnessesOf({ list }: Pick<Regions, "list">): Region[] {
  const chosen = [...list.filter(({ role }) => role === "witness"), ...regionsWithData({ list })].slice(0, 3);
  return list.filter((region) => chosen.includes(region));
}

/** Voters by region in mode stretched: 1-1-1, 2-2-1 or 3-2-2, the most where the leader is. */
export function votersOf({ list }: Pick<Regions, "list">, members: number): Map<string, number> {
  const ordered = [...list].sort((a, b) => Number(b.role === "primary") - Number(a.role === "primary"));
  return new Map(ordered.map(({ name }, place) => [name, Math.ceil((members - place) / list.length)]));
}

/** Milliseconds there and back, the longer where both regions name it; undefined where neither does. */
export function roundTripBetween(one: Region, other: Region): number | undefined {
  if (one.name === other.name) return 0;
  const named = [one.roundTrips[other.name], other.roundTrips[one.name]].filter((time) => typeof time === "string");
  return named.length === 0 ? undefined : Math.max(...named.map(parseDuration));
}

/** How long a record has to stay the same before another region takes it. The margin is for clocks that run unevenly. */
export function takeOverMilliseconds(leaseMilliseconds: number): number {
  return leaseMilliseconds * 1.2;
}

/** Time limits of the members that vote across regions, in milliseconds. */
export interface Timing {
  /** The longest between two of their places; 0 where none is named. */
  roundTrip: number;
  heartbeat: number;
  election: number;
}

/** Witnesses have limits of their own: the primary's lease has to outlast an election among them. */
const witnessTiming = { heartbeatInterval: "200ms", electionTimeout: "2s" };

/** Of the members in mode stretched, else of the witnesses: raised to one round trip and to ten. */
export function timingOf(spec: { regions: Regions; consensus: typeof witnessTiming }): Timing {
  const stretched = spec.regions.mode === "stretched";
  const places = stretched ? spec.regions.list : witnessesOf(spec.regions);
  const { heartbeatInterval, electionTimeout } = stretched ? spec.consensus : witnessTiming;
  const roundTrip = Math.max(0, ...places.flatMap((one) => places.map((other) => roundTripBetween(one, other) ?? 0)));
  return {
    roundTrip,
    heartbeat: Math.max(parseDuration(heartbeatInterval), roundTrip),
    election: Math.max(parseDuration(electionTimeout), 10 * roundTrip),
  };
}
