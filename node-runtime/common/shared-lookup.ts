/** DNS lookups for connections to other nodes. */
import { lookup } from "node:dns";
import type { LookupFunction } from "node:net";

type Callback = Parameters<LookupFunction>[2];

const pending = new Map<string, Callback[]>();

/**
 * Concurrent lookups of one name share a result. The process runs only two lookups at a time, and one for a stopped container
 * can take ten seconds, so repeated attempts to reach a lost node would block connections to the healthy ones.
 */
export const sharedLookup: LookupFunction = (host, options, callback) => {
  const key = JSON.stringify([host, options]);
  const waiting = pending.get(key);
  if (waiting !== undefined) return void waiting.push(callback);
  const callbacks = [callback];
  lookup(host, options, (...result) => {
    pending.delete(key);
    for (const each of callbacks) each(...result);
  });
  pending.set(key, callbacks);
};
