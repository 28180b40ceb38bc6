import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { createTestCa, writeCertificate } from "../../../test/support/certificates.ts";
import { type MemberSetup, RunningCluster } from "../../../test/support/running-cluster.ts";
import { until } from "../../cluster/testing/etcd-members.ts";

interface Listed {
  nodes: { id: string; role: string; status: string }[];
}

interface Task {
  id: string;
  status: string;
}

test("a non-voting gateway serves with three members, survives the loss of the leader, and leaves cleanly", async (t) => {
  const running = await RunningCluster.create(t, 3);
  const members = running.others();
  // As on Kubernetes, etcd requires a certificate from the cluster's CA.
  const ca = await createTestCa();
  const write = async ({ id, directory, write }: MemberSetup, node: Record<string, unknown>) => {
    const folder = join(directory, "tls", id);
    const files = await writeCertificate(ca, folder, id, "127.0.0.1");
    const tls = { enabled: true, cert_file: files.certificate, key_file: files.key, ca_file: files.authority };
    await write({ p2p: { tls }, node: { id, ...node } });
  };
  for (const member of running.cluster.members) await write(member, {});
  const location = await running.cluster.addSetup();
  const gateway = location.id;
  await write(location, { role: "gateway" });

  // The gateway reports that it is waiting for members that have not started.
  running.launch(gateway);
  const waiting = await running.readiness(gateway, ({ reasons }) =>
    reasons.join().includes("etcd is not responding yet"),
  );
  assert.equal(waiting.ready, false);
  assert.equal((await running.request(gateway, "/api/v1/startup")).status, 503);
  for (const id of members) running.launch(id);
  await running.ready();
  assert.equal((await running.request(gateway, "/api/v1/startup")).status, 200);

  // No node lists the gateway as a voter.
  for (const target of [gateway, "node-1"]) {
    await running.waitForVoters(target, members);
    await until(async () => {
      const { nodes } = (await running.expectOk(target, "/api/v1/cluster/status")) as unknown as Listed;
      return nodes.some(({ id, role, status }) => id === gateway && role === "gateway" && status === "healthy");
    });
  }

  // A write through the gateway is readable through a member, and vice versa.
  const task = async (through: string, payload: unknown) =>
    (await running.expectOk(through, "/api/v1/tasks", {
      method: "POST",
      body: { type: "test", payload },
    })) as unknown as Task;
  const submitted = await task(gateway, 1);
  assert.equal((await running.expectOk("node-2", `/api/v1/tasks/${submitted.id}`))["status"], submitted.status);
  const payload = '"payload":{"id": 9007199254740993, "__proto__": 1e400}';
  const sent = { method: "POST", headers: { "content-type": "application/json" }, body: `{"type":"odd",${payload}}` };
  const odd = (await (await fetch(`${location.url}/api/v1/tasks`, sent)).json()) as Task;
  const read = await (await fetch(`${running.setup("node-2").url}/api/v1/tasks/${odd.id}`)).text();
  assert.ok(read.includes(payload), read);
  await running.put("node-3", "through-a-member", "a");
  assert.equal((await running.expectOk(gateway, "/api/v1/kv/through-a-member"))["value"], "a");

  // The leader's host fails, and the gateway continues with the other members.
  const leader = await running.leader();
  await running.kill(leader);
  const others = members.filter((id) => id !== leader);
  await until(async () => (await running.leader([gateway, ...others])) !== leader);
  await until(
    async () => (await running.request(gateway, "/api/v1/kv/after", { method: "PUT", body: 1 })).status === 200,
  );
  await running.readiness(gateway, ({ ready }) => ready);
  const later = await task(gateway, 2);
  assert.equal((await running.expectOk(others[0] ?? "", `/api/v1/tasks/${later.id}`))["status"], later.status);

  // Without a quorum the gateway rejects writes, and it recovers automatically with the quorum.
  const [second = ""] = others;
  await running.kill(second);
  // Until the last member notices that it has no leader, writes fail with `store-unavailable` instead.
  await running.readiness(gateway, ({ reasons }) => reasons.join().includes("majority"));
  const { status, code, outcome } = await running.expectError(gateway, "/api/v1/kv/none", { method: "PUT", body: 1 });
  assert.deepEqual([status, code, outcome], [503, "no-quorum", "not-applied"]);
  running.launch(second);
  running.launch(leader);
  await running.ready();
  await running.put(gateway, "back", 1);

  assert.equal(await running.stop(gateway), 0);
  const [target = ""] = members;
  await until(async () => {
    const { nodes } = (await running.expectOk(target, "/api/v1/cluster/status")) as unknown as Listed;
    return !nodes.some(({ id }) => id === gateway);
  });
  await running.waitForVoters(target, members);
});
