import { rm } from "node:fs/promises";
import { describeStoreContract, type StoreUnderTest } from "../testing/contract.ts";
import { openEmbeddedStore } from "./embedded-store.ts";
import { createMemoryDirectory } from "./testing/memory-directory.ts";

async function open(): Promise<StoreUnderTest> {
  const directory = await createMemoryDirectory();
  const options = { directory, progressIntervalMilliseconds: 50 };
  const first = await openEmbeddedStore(options);
  let current = first;
  return {
    store: first,
    reopen: async () => {
      await current.close();
      current = await openEmbeddedStore(options);
      return current;
    },
    dispose: async () => {
      await current.close();
      await rm(directory, { recursive: true });
    },
  };
}

describeStoreContract("embedded", open);
