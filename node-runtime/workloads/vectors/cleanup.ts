/** Removes the documents of deleted collections in small transactions. Idempotent, so every node may do it. */
import { logFirstFailure, Loop } from "../../common/loop.ts";
import type { WorkloadContext } from "../workload.ts";
import { documentKey, droppedPrefix } from "./layout.ts";

const keysPerTransaction = 200;

/** A standby leaves the cleanup to the primary, but may become the primary. */
const standbyPollMilliseconds = 10_000;

/** The loop sleeps until it is woken if nothing is left. */
export function startCleanup({ store, log, outOfStep }: Pick<WorkloadContext, "store" | "log" | "outOfStep">): Loop {
  return new Loop({
    round: async () => {
      const [marker] = (await store.range({ prefix: droppedPrefix, limit: 1 })).entries;
      if (marker === undefined) return Infinity;
      if (outOfStep()) return standbyPollMilliseconds;
      const prefix = documentKey(marker.key.slice(droppedPrefix.length));
      const last = (await store.range({ prefix, keysOnly: true, limit: keysPerTransaction })).entries.at(-1);
      await store.txn({
        then: [
          last === undefined
            ? { operation: "delete", key: marker.key }
            : { operation: "deleteRange", start: prefix, end: `${last.key}\0` },
        ],
      });
      return 0;
    },
    onError: logFirstFailure(log, "cannot remove the documents of a deleted collection; retrying"),
    backoffMilliseconds: { initial: 500, max: 30_000 },
  });
}
