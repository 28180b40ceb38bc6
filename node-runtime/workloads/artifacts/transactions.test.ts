import assert from "node:assert/strict";
import { test } from "node:test";
import { openTestStore } from "../../store/testing/test-store.ts";
import { base, startClockedNode } from "../../../test/artifacts/clocked-node.ts";
import { DeferredStore } from "../../store/deferred-store.ts";
import { keys } from "./layout.ts";
import { RepositoryLocks } from "./transactions.ts";

test("a change outlasts another node's long queue for the same lock", async (t) => {
  const store = await openTestStore(t);
  // No backoff.
  t.mock.method(Math, "random", () => 0);
  const here = new RepositoryLocks(store);
  const other = new RepositoryLocks(store);
  let attempts = 0;
  await here.update("app", async (commit) => {
    if ((attempts += 1) <= 50) await other.update("app", (commitFirst) => commitFirst([]));
    await commit([]);
  });
  assert.equal(attempts, 51);
});

test("pushes that share a blob do not compete for its records", async (t) => {
  const { client } = await startClockedNode(t);
  const pushFile = () => client.expect(201, "PUT", `${base}/app`, Buffer.from("same"), { "if-none-match": "0" });
  await pushFile();
  const { config, layers } = (await client.expect(200, "GET", "/v2/app/manifests/latest")).json as {
    config: { digest: string };
    layers: [{ digest: string }];
  };
  const shared = [config, ...layers].flatMap(({ digest }) => [keys.link("app", digest), keys.blob(digest, "public")]);
  const { mock } = t.mock.method(DeferredStore.prototype, "txn");
  await pushFile();
  const operations = mock.calls.flatMap((call) => call.arguments[0].then ?? []);
  const written = new Set(operations.flatMap((each) => (each.operation === "put" ? [each.key] : [])));
  assert.ok(written.has(keys.version("app", 2)));
  assert.deepEqual(
    shared.filter((key) => written.has(key)),
    [],
  );
});
