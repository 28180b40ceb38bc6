/**
 * A lull in writes while the leadership moves. etcd drops what followers pass on to a leader that hands over, and tells
 * nobody: between regions that is a round trip's worth of writes, each with an unknown outcome. So every node holds its
 * writes back when it sees the intent, and whoever moves the leadership waits for those that are under way.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Store } from "../../store/store.ts";
import { readIntent } from "../events/elections.ts";
import { leadershipIntentKey } from "../keys.ts";
import type { RollCall } from "../membership/roll-call.ts";
import { PrefixMirror } from "../prefix-mirror.ts";

/** What nodes and disks take, beside the way. */
const workMilliseconds = 200;
const longestMilliseconds = 1_000;

/** Waits until the intent has reached every node, and what those had sent before is answered. */
export function untilLull({ reports }: RollCall): Promise<void> {
  const roundTrip = Math.max(0, ...reports.map(({ roundTripMilliseconds }) => roundTripMilliseconds ?? 0));
  return delay(Math.min(longestMilliseconds, workMilliseconds + 2 * roundTrip));
}

interface LullOptions {
  readonly store: Pick<Store, "range" | "watch"> & { holdWrites(): void };
  readonly term: () => number | undefined;
  readonly onError: (error: unknown) => void;
}

/** Holds the writes of this node whenever somebody is about to move the leadership. */
export function keepLulls({ store, term, onError }: LullOptions): { close(): Promise<void> } {
  return new PrefixMirror({
    store,
    prefix: leadershipIntentKey,
    parse: readIntent,
    onChange: ({ after }) => {
      if (after !== undefined && after.value.term === term()) store.holdWrites();
    },
    onError,
  });
}
