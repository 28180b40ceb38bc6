/**
 * Scores a backend for a request; higher is better. Pure and allocation-free, because it runs for every backend and request.
 * - `model_affinity` and `least_loaded`: the base is the backend's load, including this request, relative to its capacity.
 *   The tiebreaker (latency, or a conversation's hash order) counts as at most half a request, so among equal servers it
 *   only decides at equal load. Having last served the conversation outranks load. With `model_affinity`, having the model
 *   in memory outranks everything.
 * - `round_robin`: the backend whose turn it is wins.
 */
import { hasSharedUrl } from "../fleet/server-identity.ts";
import type { SchedulingPolicy } from "../settings.ts";
import type { AnnouncedBackend } from "../types.ts";

/** Exceeds the sum of all lower-ranked components. */
export const loadedBonus = 1_000;
export const affinityBonus = 100;
/** The cost of an infinitely loaded server. */
const loadScale = 10;

/**
 * Returns a cost from 0 (idle, infinite capacity) to `loadScale`. It rises with load and `tiebreaker`, and falls with
 * capacity.
 */
export function loadCost(load: number, capacity: number, tiebreaker: number): number {
  const pressure = (load + 1 + tiebreaker / 2) / capacity;
  // Each step is monotonic, so rounding preserves the order.
  return loadScale - loadScale / (1 + pressure);
}

/** Returns a server's concurrency limit, scaled by its weight and its slow-start factor. */
export function computeCapacity(maxConcurrent: number, weight: number, warmth: number): number {
  return maxConcurrent * weight * warmth;
}

/**
 * @param loaded whether the backend has the model in memory
 * @param preferred whether it last served the conversation and is within the affinity slack
 * @param cost {@link loadCost}
 * @param turn its round-robin position; lower goes first
 */
export function computeScore(
  policy: SchedulingPolicy,
  loaded: boolean,
  preferred: boolean,
  cost: number,
  turn: number,
): number {
  if (policy === "round_robin") return -turn;
  return (policy === "model_affinity" && loaded ? loadedBonus : 0) + (preferred ? affinityBonus : 0) - cost;
}

/** Returns whether affinity applies. The server may have up to `slack` more requests than the least loaded one. */
export function withinSlack(load: number, leastLoad: number, slack: number): boolean {
  return load <= leastLoad + slack;
}

/** 32-bit FNV-1a over the UTF-16 code units of a string. */
export function hashString(text: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < text.length; index += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  }
  return hash >>> 0;
}

/** Returns a hash that is the same on all nodes. A server may be announced under several IDs. */
export function serverHash(backend: AnnouncedBackend): number {
  return hashString(hasSharedUrl(backend) ? backend.url : backend.id);
}

/**
 * Returns a server's rank for a conversation, the same on all nodes: from 0 (first) to below 1. Mixes the bits with
 * Murmur3's finalizer.
 */
export function rendezvous(conversation: number, server: number): number {
  let hash = conversation ^ server;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) / 0x1_0000_0000;
}
