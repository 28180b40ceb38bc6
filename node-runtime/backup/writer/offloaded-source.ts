/** Adds the values that a workload has moved out of etcd to full backups. */
import { StoreClosedError } from "../../store/errors.ts";
import { compareKeys } from "../../store/keys.ts";
import { pagesWithPrefix } from "../../store/pages.ts";
import type { Store } from "../../store/store.ts";
import type { StateEntry, StateImage, StateSource } from "../types.ts";

/**
 * The engine keeps no history, so each offloaded value is read as of some time during the backup. Replaying the changes after
 * the image's revision gives the exact state for every later point.
 * @param store resolves offloaded values
 */
export function offloadedSource(source: StateSource, store: Pick<Store, "range">, prefix: string): StateSource {
  return {
    changes: (fromRevision, signal) => source.changes(fromRevision, signal),
    image: async (): Promise<StateImage> => {
      const image = await source.image();
      let isClosed = false;
      return {
        revision: image.revision,
        at: image.at,
        async *entries() {
          // The image is read first, because its revision may be compacted while the engine is read.
          const following: StateEntry[] = [];
          for await (const page of image.entries()) {
            const others = page.filter(({ key }) => !key.startsWith(prefix));
            const preceding = others.filter(({ key }) => compareKeys(key, prefix) < 0);
            following.push(...others.slice(preceding.length));
            if (preceding.length > 0) yield preceding;
          }
          for await (const { entries } of pagesWithPrefix(store, prefix)) {
            if (isClosed) throw new StoreClosedError();
            if (entries.length > 0) yield entries.map(({ key, value }) => ({ key, value }));
          }
          if (following.length > 0) yield following;
        },
        close: () => {
          isClosed = true;
          return image.close();
        },
      };
    },
  };
}
