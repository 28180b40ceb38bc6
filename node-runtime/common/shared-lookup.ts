/** DNS lookups for connections to other nodes and services. */
import dns from "node:dns";
import type { LookupFunction } from "node:net";
import { Mutex } from "./mutex.ts";

type Callback = Parameters<LookupFunction>[2];

const pending = new Map<string, Callback[]>();
/** The names whose DNS server did not respond last time. They take turns, which leaves the other threads free. */
const unresponsive = new Set<string>();
const unresponsiveMutex = new Mutex();

/**
 * Concurrent lookups of one name share a result. The process runs only a few lookups at a time, and one for a stopped container
 * can take ten seconds, so repeated attempts to reach a lost node would block connections to the healthy ones.
 */
export const sharedLookup: LookupFunction = (host, options, callback) => {
  const key = JSON.stringify([host, options]);
  const waiting = pending.get(key);
  if (waiting !== undefined) return void waiting.push(callback);
  const callbacks = [callback];
  const { promise: finished, resolve } = Promise.withResolvers<undefined>();
  const start = (): Promise<undefined> => {
    dns.lookup(host, options, (...result) => {
      pending.delete(key);
      if (result[0]?.code === "EAI_AGAIN") unresponsive.add(key);
      else unresponsive.delete(key);
      resolve(undefined);
      for (const each of callbacks) each(...result);
    });
    return finished;
  };
  void (unresponsive.has(key) ? unresponsiveMutex.runExclusive(start) : start());
  pending.set(key, callbacks);
};
