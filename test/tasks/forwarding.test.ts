/** A member that is not the owner passes requests on, and they keep their credential, address and limits. */
import assert from "node:assert/strict";
import { Agent } from "node:http";
import { test } from "node:test";
import { requestJson } from "../support/json-request.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import type { Task } from "./support.ts";

const permissions = ["worker", "submitter", "readonly"];
const keys = { near: "the-key-of-one-address-0123456789", typed: "the-key-of-one-type-01234567890" };
const security = {
  auth: { enabled: true },
  api_keys: [
    { name: "near", key: keys.near, permissions, ip_allowlist: ["127.0.0.9/32"] },
    { name: "typed", key: keys.typed, permissions, task_types: ["report"] },
  ],
};

test("a follower forwards to the owner, and serves again after the owner has hung", async (t) => {
  const running = await RunningCluster.start(t, 3, { security, network: { max_concurrent_connections: 20 } });
  const agent = new Agent({ localAddress: "127.0.0.9" });
  const send = (id: string, key: keyof typeof keys, path: string, body?: object, more = {}) => {
    const headers = { authorization: `Bearer ${keys[key]}`, ...more };
    const request = { method: body === undefined ? "GET" : "POST", headers, body, agent, timeout: 60_000 };
    return requestJson(`${running.setup(id).url}/api/${path}`, request);
  };
  const { leader, follower } = await until("a follower forwards to the leader", 60_000, async () => {
    const [any = ""] = running.others();
    const { leader: id } = (await send(any, "near", "v1/cluster/leader")).body as { leader: string };
    const [other = ""] = running.others(id);
    const { status } = await send(other, "near", "tasks", { type: "other" });
    const { body } = await send(other, "near", "operations?order=descending&limit=1");
    const [record] = (body as { operations: { node_id: string; actor: string }[] }).operations;
    return status === 201 && record?.node_id === id && record.actor === "near"
      ? { leader: id, follower: other }
      : undefined;
  });

  const claim = { worker_id: "w", wait_seconds: 20 };
  const waiting = send(follower, "typed", "tasks/claim", claim);
  const submitted = await send(follower, "typed", "tasks", { type: "report" });
  const [task] = ((await waiting).body as { tasks: Task[] }).tasks;
  assert.ok(task);
  assert.equal(submitted.headers["location"], `/api/tasks/${task.id}`);
  assert.equal((await send(follower, "typed", "tasks", { type: "other" })).status, 403);
  const forged = { "x-quorumkit-forwarded": `${Date.now()} ${"a".repeat(43)} 127.0.0.9` };
  assert.equal((await send(leader, "near", "tasks", { type: "other" }, forged)).status, 503);

  await send(follower, "near", "tasks", { type: "large" });
  const [large] = (
    (await send(follower, "near", "tasks/claim", { ...claim, types: ["large"] })).body as { tasks: Task[] }
  ).tasks;
  const token = { fencing_token: large?.claim.fencing_token };
  const oversized = await send(follower, "near", `tasks/${large?.id ?? ""}/complete`, {
    ...token,
    result: "x".repeat(1_100_000),
  });
  const released = await send(follower, "near", `tasks/${large?.id ?? ""}/release`, token);
  assert.partialDeepStrictEqual(
    [oversized, released],
    [{ status: 413 }, { body: { error: { reason: "result-too-large" } } }],
  );

  // More long polls than the owner alone may hold.
  const polls = running
    .others(leader)
    .flatMap((id) => Array.from({ length: 7 }, () => send(id, "typed", "tasks/claim", { ...claim, wait_seconds: 2 })));
  for (const response of await Promise.all(polls))
    assert.partialDeepStrictEqual(response, { status: 200, body: { tasks: [] } });

  // Its etcd keeps leading.
  running.process(leader).kill("SIGSTOP");
  const report = { fencing_token: task.claim.fencing_token, result: 7 };
  const began = performance.now();
  await until("the task is completed", 120_000, async () =>
    (await send(follower, "typed", `tasks/${task.id}/complete`, report)).status === 200 ? true : undefined,
  );
  t.diagnostic(`the follower served ${Math.round(performance.now() - began)} ms after the owner had hung`);
  running.process(leader).kill("SIGCONT");
  const late = await until("the former owner responds", 120_000, async () => {
    const response = await send(leader, "typed", `tasks/${task.id}/heartbeat`, { fencing_token: report.fencing_token });
    return response.status < 500 ? response : undefined;
  });
  assert.partialDeepStrictEqual(late, { status: 409, body: { task_status: "completed" } });
});
