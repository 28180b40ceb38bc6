/** Wakes the waiting claims when tasks become pending on any node. */
import { Loop } from "../../common/loop.ts";
import { StoreClosedError } from "../../store/errors.ts";
import type { TaskComponents } from "./index.ts";
import { queuePrefix } from "./layout.ts";

/** Delay before restarting a failed watch. */
const retryDelayMilliseconds = 1_000;

export function watchQueue({ store, dispatcher, log }: TaskComponents): Loop {
  const round = async (signal: AbortSignal): Promise<number> => {
    let started = false;
    try {
      for await (const { events } of store.watch({ prefix: queuePrefix, signal })) {
        const types = events.flatMap((event) => (event.type === "put" ? [event.entry.value] : []));
        // The first batch signals that the watch has started. Check for tasks that were queued before it.
        if (!started) dispatcher.wake();
        else if (types.length > 0) dispatcher.wake(types);
        started = true;
      }
      return 0;
    } catch (error) {
      if (error instanceof StoreClosedError) return Infinity;
      log.warn({ err: error }, "the watch of the task queue failed; restarting it");
      return retryDelayMilliseconds;
    }
  };
  return new Loop({ round, onError: () => undefined });
}
