/**
 * How good a backend is for a request: higher is better. Pure, and without objects, since it is worked out for each
 * backend and request.
 *
 * `model_affinity` and `least_loaded`: what the backend would work on with this request, relative to what it can, decides;
 * what comes second (latency, or the order of a conversation) counts as half a request at most, so that among equal
 * servers it only decides where they are equally loaded. Above that comes the server that had the conversation last, and
 * with `model_affinity` above all whether the model is in memory. `round_robin`: whose turn it is.
 */
import type { SchedulingPolicy } from "../settings.ts";
import type { AnnouncedBackend } from "../types.ts";

/** More than everything below it can add up to. */
export const loadedBonus = 1_000;
export const affinityBonus = 100;
/** What an endlessly loaded server loses. */
const loadScale = 10;

/** What load costs: from 0 (idle and endlessly large) to `loadScale`, growing with load and `second`, falling with capacity. */
export function loadCost(load: number, capacity: number, second: number): number {
  const pressure = (load + 1 + second / 2) / capacity;
  // Written so that rounding keeps the order: each step is monotonic by itself.
  return loadScale - loadScale / (1 + pressure);
}

/** What a server can take: its requests at the same time, by its weight, as far as it is warm. */
export function capacityOf(maxConcurrent: number, weight: number, warmth: number): number {
  return maxConcurrent * weight * warmth;
}

/**
 * @param loaded whether the model is in memory there
 * @param preferred whether it had the conversation last, and isn't loaded too much for that to count
 * @param cost {@link loadCost}
 * @param turn where round robin stands with it: lower ones come first
 */
export function scoreOf(
  policy: SchedulingPolicy,
  loaded: boolean,
  preferred: boolean,
  cost: number,
  turn: number,
): number {
  if (policy === "round_robin") return -turn;
  return (policy === "model_affinity" && loaded ? loadedBonus : 0) + (preferred ? affinityBonus : 0) - cost;
}

/** Whether affinity counts: it may cost `slack` requests more than the least loaded server. */
export function withinSlack(load: number, leastLoad: number, slack: number): boolean {
  return load <= leastLoad + slack;
}

/** FNV-1a over the UTF-16 units of a text: 32 bits. */
export function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < text.length; index += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  }
  return hash >>> 0;
}

/** Of a server, the same on all nodes: one that each calls itself may be announced under several ids. */
export function serverHash({ via, url, id }: AnnouncedBackend): number {
  return hashOf(via === "direct" ? url : id);
}

/**
 * Where a server stands in a conversation's own order, the same on all nodes: from 0 (first) to below 1. Murmur3's last
 * step mixes the bits.
 */
export function rendezvous(conversation: number, server: number): number {
  let hash = conversation ^ server;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) / 0x1_0000_0000;
}
