/** Store features for stretched clusters: holding writes for a new leader, and redirecting to another member. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { TestCluster } from "./testing/etcd-cluster.ts";
import { eventually } from "./testing/eventually.ts";
import { TcpProxy } from "./testing/tcp-proxy.ts";
import { openTestStore, type TestStore } from "./testing/store.ts";

let cluster: TestCluster;
before(async () => {
  cluster = await TestCluster.start({ members: 3 });
});
after(() => cluster.stop());

const put = ({ store }: TestStore, key: string) => store.txn({ then: [{ operation: "put", key, value: "" }] });

test("sends held writes once another member is the leader", async (t) => {
  const { leader, followers } = await cluster.roles();
  const held = await openTestStore([followers[0]?.clientUrl ?? ""], { requestTimeoutMilliseconds: 600_000 });
  const other = await openTestStore([leader.clientUrl]);
  t.after(() => Promise.all([held.close(), other.close()]));
  held.store.holdWrites();
  const write = put(held, "held");
  await put(other, "meanwhile");
  assert.equal(await held.store.get("held"), null);
  await other.client.moveLeader(held.monitor.current?.memberId ?? "");
  await write;
  assert.equal((await held.store.get("held"))?.version, 1);
});

test("sends held writes before their timeout if the leadership transfer never happens", async (t) => {
  const opened = await openTestStore(cluster.endpoints);
  t.after(() => opened.close());
  opened.store.holdWrites();
  assert.equal((await put(opened, "in-vain")).succeeded, true);
});

test("after a redirect, a watch misses nothing and the previous member is no longer needed", async (t) => {
  const [first = "", second = ""] = cluster.endpoints;
  const proxy = await TcpProxy.start(first);
  const opened = await openTestStore([proxy.url]);
  t.after(() => opened.close());
  const { revision } = await put(opened, "way/1");
  const seen: string[] = [];
  const watching = (async () => {
    for await (const { events } of opened.store.watch({ prefix: "way/", fromRevision: revision })) {
      seen.push(...events.map((event) => (event.type === "put" ? event.entry.key : "")));
      if (seen.length >= 3) return;
    }
  })();
  await eventually("the watch runs", () => seen.length === 1);
  opened.client.redirect([second]);
  await put(opened, "way/2");
  await proxy.close();
  await put(opened, "way/3");
  await watching;
  assert.deepEqual(seen, ["way/1", "way/2", "way/3"]);
});
