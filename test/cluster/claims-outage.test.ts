/** The cluster's own downtime does not expire the claims of healthy workers, and dead workers still lose theirs. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { type JsonResponse, requestJson } from "../support/json-request.ts";
import { freeze } from "../support/freeze.ts";
import { createNodeSetup, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

const heartbeatTimeout = 10_000;
const tasks = { heartbeat_timeout: `${heartbeatTimeout}ms` };

interface Task {
  id: string;
  status: string;
  error: { reason: string } | null;
  claim: { fencing_token: number };
}

/** Retries on 503, as a worker does. */
function post(url: string, body: object): Promise<JsonResponse> {
  return until(`${url} accepts the request`, 60_000, async () => {
    const response = await requestJson(url, { method: "POST", body });
    return response.status === 503 ? undefined : response;
  });
}

async function submitAndClaim(url: string, more: object = {}): Promise<Task> {
  await post(`${url}/api/tasks`, { type: "long", max_attempts: 1, ...more });
  const { body } = await post(`${url}/api/tasks/claim`, { worker_id: "w" });
  const [task] = (body as { tasks: Task[] }).tasks;
  assert.ok(task);
  return task;
}

/** Waits for the task to fail, and returns the reason. */
function waitForFailure(url: string, { id }: Task, betweenPolls?: () => Promise<unknown>): Promise<string> {
  return until(`task ${id} fails`, 9 * heartbeatTimeout, async () => {
    await betweenPolls?.();
    const task = (await requestJson(`${url}/api/tasks/${id}`)).body as Task;
    return task.status === "failed" ? task.error?.reason : undefined;
  });
}

/** @param outage calls `wait` while the cluster is down, and resolves when it is up again */
async function survives(url: string, outage: (wait: () => Promise<void>) => Promise<void>): Promise<void> {
  const healthy = await submitAndClaim(url);
  const dead = await submitAndClaim(url);
  const late = await submitAndClaim(url, { deadline: new Date(Date.now() + heartbeatTimeout).toISOString() });
  await outage(() => delay(heartbeatTimeout + 1_000));
  // The passed deadline also proves that a sweep has run since the outage.
  assert.equal(await waitForFailure(url, late), "deadline-exceeded");
  const completed = await post(`${url}/api/tasks/${healthy.id}/complete`, {
    fencing_token: healthy.claim.fencing_token,
  });
  assert.equal(completed.status, 200, JSON.stringify(completed.body));
  assert.equal(await waitForFailure(url, dead), "claim-expired");
}

async function startSingleNode(t: TestContext) {
  const location = await createNodeSetup({ tasks });
  const running = { place: location, node: await spawnNode(location) };
  t.after(async () => {
    running.node.process.kill("SIGKILL");
    await running.node.ended;
    await location.remove();
  });
  return running;
}

test("claims survive a restart of a single node", async (t) => {
  const running = await startSingleNode(t);
  await survives(running.place.url, async (wait) => {
    running.node.process.kill("SIGTERM");
    await running.node.ended;
    await wait();
    running.node = await spawnNode(running.place);
  });
});

test("claims survive a paused process", async (t) => {
  const { place: location, node } = await startSingleNode(t);
  await survives(location.url, async (wait) => {
    assert.ok(node.process.pid);
    await freeze(node.process.pid);
    await wait();
    node.process.kill("SIGCONT");
  });
});

test("claims survive the loss of quorum on three members", async (t) => {
  const nodes = await RunningCluster.start(t, 3, { tasks });
  const leader = await nodes.leader();
  await survives(nodes.setup(leader).url, async (wait) => {
    await Promise.all(nodes.others(leader).map((id) => nodes.kill(id)));
    await wait();
    for (const id of nodes.others(leader)) nodes.launch(id);
  });
});

test("a dead worker loses its claim while elections repeat", async (t) => {
  const nodes = await RunningCluster.start(t, 3, { tasks });
  const { url } = nodes.setup("node-1");
  const dead = await submitAndClaim(url);
  let elections = 0;
  const reason = await waitForFailure(url, dead, async () => {
    const leader = await nodes.leader();
    const body = { target_node: nodes.others(leader)[0] };
    await nodes.expectOk(leader, "/api/v1/cluster/transfer-leadership", { method: "POST", body });
    elections += 1;
  });
  assert.equal(reason, "claim-expired");
  assert.ok(elections > 1, `${elections} elections`);
});
