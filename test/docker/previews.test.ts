/** Previews of a container cluster with its supporting services: checks the prediction, and that `pulumi up` matches it. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { StackPreview } from "../../cli/preview/report.ts";
import { runPreview } from "../support/preview-command.ts";
import { buildImages, provideDocker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { ComposeStack } from "./compose-stack.ts";

const resources = new AsyncDisposableStack();
let compose: ComposeStack;

before(async () => {
  const docker = await provideDocker();
  resources.defer(() => docker.stop());
  await buildImages(docker);
  await provideImages(docker);
  compose = await ComposeStack.open(docker);
  resources.defer(() => compose.remove());
  await compose.up();
});

after(() => resources.disposeAsync());

async function preview(changes: Changes, ...args: string[]): Promise<StackPreview> {
  await compose.write(changes);
  return runPreview(compose.project, "--stack", compose.place.name, ...args);
}

/** Runs an update and returns the services whose containers it started. */
async function upAndListRestarted(changes: Changes): Promise<string[]> {
  const services = (await compose.states()).map(([name]) => name);
  const getStartTimes = () => Promise.all(services.map((name) => compose.startedAt(name)));
  const earlier = await getStartTimes();
  await compose.up(changes);
  const later = await getStartTimes();
  return services.filter((_, index) => earlier[index] !== later[index]);
}

const nodes = ["coordinator-1", "coordinator-2", "coordinator-3"];

test("no change", async () => {
  const { verdict, reason, resources: changed, warnings } = await preview({});
  assert.deepEqual([verdict, changed, warnings], ["nothing", [], []], reason);
});

test("a changed alert threshold", async () => {
  const changes = { observability: { alerts: { thresholds: { disk_usage: 0.7 } } } };
  const { verdict, alerts, reason } = await preview(changes);
  assert.equal(verdict, "hot", reason);
  assert.ok(alerts.changed.length > 0 && alerts.added.length + alerts.removed.length === 0, JSON.stringify(alerts));
  assert.deepEqual(await upAndListRestarted(changes), []);
});

test("an option that restarts nodes", async () => {
  const changes = { consensus: { snapshot_threshold: 2_000 } };
  const { verdict, order, reason } = await preview(changes);
  assert.equal(verdict, "rolls-nodes", reason);
  assert.equal(order.length, 3);
  assert.deepEqual(await upAndListRestarted(changes), nodes);
});

test("a missing image: only the update can determine whether it exists", async () => {
  const changes = {
    consensus: { snapshot_threshold: 2_000 },
    target: { compose: { image: "quorumkit/node:none" } },
  };
  const { verdict, reason, unchecked } = await preview(changes, "--look");
  assert.equal(verdict, "rolls-nodes", reason);
  assert.match(reason, /one at a time while the other nodes keep serving\. Cause: the image changes\./);
  assert.match(unchecked.join("\n"), /Whether the image exists: .*quorumkit\/node:none is not on the Docker host/);
  assert.match(await compose.failingUp(changes), /target\.compose\.image/);
});

test("the verdict is unknown if Docker is unreachable", async () => {
  const { verdict, reason } = await preview({ target: { compose: { docker_host: "unix:///nowhere/docker.sock" } } });
  assert.equal(verdict, "unknown", reason);
  assert.match(reason, /Docker is unreachable from this host/);
});
