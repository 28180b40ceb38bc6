/**
 * Builds the data of a member whose workload keeps values outside etcd, where they might not fit. They go into an embedded
 * store next to etcd's data, and etcd gets references. The workload imports them into its engine before the cluster serves.
 */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { EmbeddedSeed } from "../../store/embedded/seed.ts";
import { formatReference, importDirectory, importKey, offloadedStore } from "../../store/offloaded-store.ts";
import type { Store } from "../../store/store.ts";
import type { StateEntry } from "../types.ts";
import type { BuildRequest } from "./build.ts";
import { buildEtcd } from "./build-etcd.ts";

export async function buildOffloaded(request: BuildRequest, prefix: string): Promise<void> {
  const { config, revisionBeyond } = request;
  const directory = join(request.directory, importDirectory);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const seed = new EmbeddedSeed(join(directory, "store.sqlite"), revisionBeyond);
  async function* withReferences(): AsyncGenerator<readonly StateEntry[], void> {
    for await (const page of request.entries) {
      seed.add(page.filter(({ key }) => key.startsWith(prefix)));
      yield page.map(({ key, value }) => ({
        key,
        value: key.startsWith(prefix) ? formatReference(revisionBeyond, value) : value,
      }));
    }
    seed.finish();
  }
  const finish = async (store: Store): Promise<void> => {
    const values = await openEmbeddedStore({ directory });
    try {
      await request.finish(
        offloadedStore(store, prefix, {
          read: (wanted) => Promise.all(wanted.map(async ({ key }) => (await values.get(key))?.value)),
          admit: () => Promise.resolve(),
        }),
      );
    } finally {
      await values.close();
    }
    await store.txn({ then: [{ operation: "put", key: importKey, value: config.node.id }] });
  };
  try {
    await buildEtcd({ ...request, entries: withReferences(), finish });
  } finally {
    seed.close();
  }
}
