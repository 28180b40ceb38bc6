/** The full lifecycle of the coordinator-compose stack on a real Docker daemon, with injected faults. */
import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { postJson, readValue, type SteadyClient, underLoad } from "../support/under-load.ts";
import { buildImages, provideDocker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { timed, until } from "../support/until.ts";
import { ComposeStack, coordinators } from "./compose-stack.ts";
import { startWebhook, type PostedAlert, type Webhook } from "../support/webhook.ts";

const resources = new AsyncDisposableStack();
let compose: ComposeStack;
let webhook: Webhook;

const supportingServices = [
  "alertmanager",
  "grafana",
  "load-balancer",
  "nginx-exporter",
  "node-exporter",
  "prometheus",
] as const;

function nodes(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `coordinator-${index + 1}`);
}

before(async () => {
  const docker = await provideDocker();
  resources.defer(() => docker.stop());
  await buildImages(docker);
  await provideImages(docker);
  compose = await ComposeStack.open(docker);
  resources.defer(() => compose.remove());
});

after(() => resources.disposeAsync());

const post = (path: string, body: unknown) => postJson(`${compose.balancer}${path}`, body);

const read = (key: string) => readValue(compose.balancer, key);

/** Runs `work` while a client sends requests through the load balancer. */
const withLoad = (t: TestContext, work: (client: SteadyClient) => Promise<unknown>) =>
  underLoad(t, compose.balancer, work);

/** Waits until the alert reaches the receiver. */
function waitForAlert(
  t: TestContext,
  since: number,
  alert: string,
  status: PostedAlert["status"],
): Promise<PostedAlert> {
  return until(`${alert} ${status} reaches the receiver`, 720_000, () => {
    const found = webhook.alerts.find(
      (received) => received.at > since && received.labels["alertname"] === alert && received.status === status,
    );
    if (found !== undefined) t.diagnostic(`${alert} ${status} after ${((found.at - since) / 1000).toFixed(1)} s`);
    return Promise.resolve(found);
  });
}

test("creates nothing if the spec or the host does not allow it", async () => {
  const { docker } = compose;
  const missing = await compose.failingUp({ target: { compose: { image: "quorumkit/node:none" } } });
  assert.match(missing, /target\.compose\.image/);
  assert.match(missing, /quorumkit\/node:none/);
  const memory = await compose.failingUp({ resources: { limits: { memory: "lots" } } });
  assert.match(memory, /resources\.limits\.memory/);
  const engine = await compose.failingUp({ target: { compose: { docker_host: "unix:///nowhere/docker.sock" } } });
  assert.match(engine, /target\.compose\.docker_host/);
  const occupied = await startWebhook("127.0.0.1", compose.ports.http);
  try {
    const port = await compose.failingUp({});
    assert.match(port, /load_balancer\.http_port/);
    assert.match(port, new RegExp(String(compose.ports.http)));
  } finally {
    await occupied.stop();
  }
  assert.deepEqual(await compose.states(), []);
  assert.equal((await docker.docker("volume", "ls", "--quiet")).trim(), "");
});

test("all services are healthy, and task requests succeed through the load balancer", async (t) => {
  await timed(t, "up of everything", () => compose.up());
  webhook = await startWebhook(coordinators.gateway, compose.ports.webhook);
  resources.defer(() => webhook.stop());
  assert.deepEqual(
    await compose.states(),
    [...supportingServices, ...nodes(3)]
      .sort()
      .map((name) => [name, name === "nginx-exporter" ? "running" : "healthy"]),
  );
  const submitted = await post("/api/tasks", { type: "report", payload: { month: 11 } });
  const claimed = await post("/api/tasks/claim", { worker_id: "worker-1" });
  const [task] = claimed["tasks"] as { id: string; claim: { fencing_token: number } }[];
  assert.ok(task);
  assert.equal(task.id, submitted["id"]);
  await post(`/api/tasks/${task.id}/complete`, { fencing_token: task.claim.fencing_token, result: { pages: 3 } });
  const done = await fetch(`${compose.balancer}/api/tasks/${task.id}`);
  assert.equal(((await done.json()) as { status: string }).status, "completed");
});

test("containers run with least privilege", async () => {
  for (const [service] of await compose.states()) {
    const text = await compose.docker.docker("inspect", compose.container(service));
    const [found] = JSON.parse(text) as {
      Config: { User: string };
      HostConfig: { ReadonlyRootfs: boolean; CapDrop: string[]; SecurityOpt: string[]; Memory: number };
    }[];
    assert.ok(found);
    assert.match(found.Config.User, /^[1-9]\d*(:\d+)?$/, service);
    assert.equal(found.HostConfig.ReadonlyRootfs, true, service);
    assert.deepEqual(found.HostConfig.CapDrop, ["ALL"], service);
    assert.ok(
      found.HostConfig.SecurityOpt.some((option) => option.startsWith("no-new-privileges")),
      service,
    );
    assert.ok(found.HostConfig.Memory > 0, service);
  }
});

test("every target is scraped, and only the watchdog fires", async () => {
  const healthy = await until("every target is up", 180_000, async () => {
    const samples = await compose.query("up");
    return samples.length >= 8 && samples.every(({ value }) => value[1] === "1") ? samples : undefined;
  });
  assert.deepEqual([...new Set(healthy.map(({ metric }) => metric["job"]))].sort(), [
    "alertmanager",
    "coordinator",
    "load-balancer",
    "nginx",
    "node-exporter",
    "prometheus",
  ]);
  const firing = await compose.query('ALERTS{alertstate="firing", severity=~"critical|warning"}');
  assert.deepEqual(
    firing.map(({ metric }) => metric["alertname"]),
    [],
  );
});

test("a node is killed: no request fails, and the alert fires and resolves", async (t) => {
  const leader = await compose.leader();
  const follower = [1, 2, 3].find((number) => number !== leader) ?? 0;
  const name = compose.container(`coordinator-${follower}`);
  const since = Date.now();
  try {
    const { retried } = await withLoad(t, async () => {
      await compose.docker.docker("kill", name);
      const alert = await waitForAlert(t, since, "NodeDown", "firing");
      assert.equal(alert.labels["instance"], `coordinator-${follower}`);
      assert.equal(alert.labels["severity"], "critical");
      assert.match(alert.annotations["runbook_url"] ?? "", /NodeDown\.md$/);
    });
    // nginx applies new backends with new workers. The old workers close idle connections, possibly just as a request
    // arrives.
    const closed = retried.filter((line) => line.endsWith("TypeError: fetch failed (other side closed)"));
    assert.deepEqual(retried, closed);
  } finally {
    // Later tests need three members regardless of this test's outcome.
    await compose.docker.docker("start", name);
  }
  await waitForAlert(t, Date.now(), "NodeDown", "resolved");
});

test("the leader is killed: writes continue with a new leader, and an update restarts the node", async (t) => {
  const leader = await compose.leader();
  await withLoad(t, async () => {
    await compose.docker.docker("kill", compose.container(`coordinator-${leader}`));
    await timed(t, "another leads", () => compose.waitForOtherLeader(leader));
    await timed(t, "up after the leader was killed", () => compose.up());
  });
  assert.ok(await compose.isReady(leader));
});

test("a node is partitioned: it serves no requests, and recovers automatically", async (t) => {
  const leader = await compose.leader();
  const name = compose.container(`coordinator-${leader}`);
  const [network = ""] = (await compose.docker.docker("network", "ls", "--format", "{{.Name}}"))
    .split("\n")
    .filter((line) => line.startsWith("coordinator-compose"));
  await withLoad(t, async (client) => {
    await compose.docker.docker("network", "disconnect", network, name);
    await timed(t, "another leads", () => compose.waitForOtherLeader(leader));
    assert.equal(await compose.isReady(leader), false);
    await client.waitForWrites(100);
    await compose.docker.docker("network", "connect", "--alias", `coordinator-${leader}`, network, name);
    await until("it is ready again", 180_000, async () => (await compose.isReady(leader)) || undefined);
  });
});

test("a hot change restarts nothing", async () => {
  const started = await Promise.all(nodes(3).map((id) => compose.startedAt(id)));
  const changes = { monitoring: { log_level: "debug" } };
  assert.match(await compose.preview(changes), /log_level: hot, reloaded without a restart/);
  await compose.up(changes);
  assert.deepEqual(await Promise.all(nodes(3).map((id) => compose.startedAt(id))), started);
});

const rolling: Changes = { api: { keep_alive_timeout: "75s" } };

test("a change that needs a restart rolls out one node at a time, the leader last", async (t) => {
  const before = await compose.leader();
  const preview = await compose.preview(rolling);
  assert.match(preview, /replaces the container/);
  assert.match(preview, /one at a time/);
  await withLoad(t, async () => {
    await timed(t, "rolling three nodes", () => compose.up(rolling));
  });
  const started = await Promise.all([1, 2, 3].map((number) => compose.startedAt(`coordinator-${number}`)));
  t.diagnostic(`leader was ${before}, started at ${started.join(", ")}`);
  assert.deepEqual(
    started.toSorted((a, b) => a - b),
    started,
  );
});

test("members join and leave while clients keep working", async (t) => {
  await withLoad(t, async () => {
    await timed(t, "3 to 5 members", () => compose.up({ ...rolling, members: 5 }));
    assert.deepEqual((await compose.states()).filter(([name]) => name.startsWith("coordinator-")).length, 5);
    await timed(t, "5 to 3 members", () => compose.up({ ...rolling, members: 3 }));
  });
  const response = await fetch(`${compose.balancer}/api/v1/cluster/members`);
  const { members } = (await response.json()) as { members: { node_id: string; voter: boolean }[] };
  assert.deepEqual(members.map(({ node_id: id }) => id).sort(), nodes(3));
  await timed(t, "3 to 5 members again, on the volumes of those that left", () =>
    compose.up({ ...rolling, members: 5 }),
  );
});

test("destroy keeps the data, and the next update reuses it", async (t) => {
  await post("/api/tasks", { type: "kept" });
  const response = await fetch(`${compose.balancer}/api/v1/kv/kept`, {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify("still here"),
  });
  assert.equal(response.status, 200);
  await timed(t, "destroy", () => compose.stack.destroy({ color: "never" }));
  assert.deepEqual(await compose.states(), []);
  const forgetful = { ...rolling, members: 5, target: { compose: { keep_data: false } } };
  await timed(t, "up with the data of before", () => compose.up(forgetful));
  assert.equal(await read("kept"), "still here");
  await compose.stack.destroy({ color: "never" });
  assert.deepEqual(await compose.states(), []);
});
