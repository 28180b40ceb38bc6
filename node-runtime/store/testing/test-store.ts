import type { TestContext } from "node:test";
import { temporaryFolder } from "../../../test/support/temporary.ts";
import { openEmbeddedStore } from "../embedded/embedded-store.ts";
import type { Store } from "../store.ts";

/** Opens an empty store that is removed after the test. */
export async function openTestStore(test: TestContext, limits: { maximumBytes?: number } = {}): Promise<Store> {
  const folder = temporaryFolder();
  const store = await openEmbeddedStore({ directory: folder.path, ...limits });
  test.after(async () => {
    await store.close();
    folder[Symbol.dispose]();
  });
  return store;
}
