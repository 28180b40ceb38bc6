import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { Context, Properties } from "../core/handler.ts";
import { parseHealth, type ContainerHealth } from "./docker-cli.ts";
import { serviceReady } from "./service-ready.ts";

let healths: (ContainerHealth | undefined)[];
let started: number;

const healthy: ContainerHealth = { status: "running", exitCode: 0, health: "healthy", output: "" };
const starting: ContainerHealth = { ...healthy, health: "starting" };
const stopped: ContainerHealth = { status: "exited", exitCode: 2, health: "unhealthy", output: "connection refused" };

const handler = serviceReady({
  // The last entry repeats.
  health: () => Promise.resolve(healths.length > 1 ? healths.shift() : healths[0]),
  start: () => {
    started += 1;
    return Promise.resolve();
  },
  logs: () => Promise.resolve("bad config"),
});

const context: Context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };

function inputs(more: Properties = {}): Properties {
  const ref = { container: "stack-prometheus", containerId: "c1", dockerHost: "unix:///run/docker.sock" };
  return { ...ref, startTimeout: "300ms", ...more };
}

beforeEach(() => {
  healths = [healthy];
  started = 0;
});

test("waits until the container is healthy", async () => {
  healths = [starting, starting, healthy];
  const { id, state } = await handler.create(context, inputs({ startTimeout: "60s" }));
  assert.equal(id, "stack-prometheus");
  assert.equal(state["status"], "healthy");
  assert.equal(started, 0);
});

test("a container without a health check is healthy when it runs", async () => {
  healths = [{ ...healthy, health: "none" }];
  await handler.create(context, inputs());
});

test("starts a stopped container once", async () => {
  healths = [stopped, stopped, starting, healthy];
  await handler.update(context, "id", {}, inputs({ startTimeout: "60s" }));
  assert.equal(started, 1);
});

test("reports why a container is unhealthy, with its health check output and logs", async () => {
  healths = [stopped];
  await assert.rejects(
    handler.create(context, inputs()),
    /^Error: container stack-prometheus was not healthy within 0\.3 s .*: its status is exited \(exit code 2\)\nHealth check output: connection refused\nLast log lines:\nbad config$/,
  );
  healths = [starting];
  await assert.rejects(handler.create(context, inputs()), /its health check has not passed yet/);
  healths = [undefined];
  await assert.rejects(handler.create(context, inputs()), /does not exist on .*\nFix: pulumi up --refresh/);
});

describe("preview", () => {
  const state = { ...inputs(), status: "healthy" };

  test("reports no diff for a healthy container, even if the timeout changed", async () => {
    const { changes } = await handler.diff(context, "id", state, inputs({ startTimeout: "60s" }));
    assert.deepEqual(changes, []);
  });

  test("detects an unhealthy container", async () => {
    healths = [{ ...stopped, status: "running" }];
    const { changes, notes } = await handler.diff(context, "id", state, inputs());
    assert.deepEqual(changes, [{ path: "status", kind: "update", input: false }]);
    assert.match(notes.join(), /its health status is unhealthy/);
  });

  test("waits for a new container", async () => {
    const { changes } = await handler.diff(context, "id", state, inputs({ containerId: "c2" }));
    assert.deepEqual(changes, [{ path: "containerId", kind: "update", input: true }]);
  });
});

test("a refresh records the health, and drops a container that no longer exists", async () => {
  healths = [starting];
  assert.equal((await handler.read(context, "id", inputs()))?.state["status"], "unhealthy");
  healths = [undefined];
  assert.equal(await handler.read(context, "id", inputs()), undefined);
});

test("parses a container's state", () => {
  const health = { Status: "unhealthy", Log: [{ Output: "first" }, { Output: " last\n" }] };
  assert.deepEqual(parseHealth(JSON.stringify({ Status: "running", ExitCode: 0, Health: health })), {
    status: "running",
    exitCode: 0,
    health: "unhealthy",
    output: "last",
  });
  assert.deepEqual(parseHealth(JSON.stringify({ Status: "exited", ExitCode: 1 })), {
    status: "exited",
    exitCode: 1,
    health: "none",
    output: "",
  });
});
