import type { StoreUnderTest } from "../../testing/contract.ts";
import { TestCluster } from "./etcd-cluster.ts";
import { openTestStore } from "./store.ts";

/** Starts a new cluster and opens a store on the selected endpoints. */
export async function openContractCluster(
  members: number,
  selectEndpoints: (cluster: TestCluster) => readonly string[] | Promise<readonly string[]>,
): Promise<StoreUnderTest> {
  const cluster = await TestCluster.start({ members });
  const endpoints = await selectEndpoints(cluster);
  const first = await openTestStore(endpoints);
  let current = first;
  return {
    store: first.store,
    reopen: async () => {
      await current.close();
      current = await openTestStore(endpoints);
      return current.store;
    },
    dispose: async () => {
      await current.close();
      await cluster.stop();
    },
  };
}
