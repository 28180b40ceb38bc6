/**
 * Pauses writes during a leadership transfer. etcd silently drops proposals that followers forward to a leader during a
 * transfer. Across regions, that is a round trip's worth of writes with unknown outcomes. So every node holds back its
 * writes when it sees the intent, and the node that starts the transfer waits for in-flight writes.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Store } from "../../store/store.ts";
import { parseIntent } from "../events/elections.ts";
import { leadershipIntentKey } from "../keys.ts";
import type { MemberStatusPoll } from "../membership/member-status-poll.ts";
import { PrefixMirror } from "../prefix-mirror.ts";

/** Allowance for node and disk latency, on top of the network's. */
const processingMilliseconds = 200;
const maxWaitMilliseconds = 1_000;

/** Waits until the intent has reached every node and their earlier writes have completed. */
export function waitForWritesToQuiesce({ reports }: MemberStatusPoll): Promise<void> {
  const roundTrip = Math.max(0, ...reports.map(({ roundTripMilliseconds }) => roundTripMilliseconds ?? 0));
  return delay(Math.min(maxWaitMilliseconds, processingMilliseconds + 2 * roundTrip));
}

interface QuiesceOptions {
  readonly store: Pick<Store, "range" | "watch"> & { holdWrites(): void };
  readonly term: () => number | undefined;
  readonly onError: (error: unknown) => void;
}

/** Holds back this node's writes whenever a leadership transfer is about to start. */
export function quiesceWritesOnTransfer({ store, term, onError }: QuiesceOptions): { close(): Promise<void> } {
  return new PrefixMirror({
    store,
    prefix: leadershipIntentKey,
    parse: parseIntent,
    onChange: ({ after }) => {
      if (after !== undefined && after.value.term === term()) store.holdWrites();
    },
    onError,
  });
}
