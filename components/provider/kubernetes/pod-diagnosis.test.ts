import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { readPod, type Pod } from "./objects.ts";
import { extractErrorLines, countRestarts, diagnosePod, isNodeRunning } from "./pod-diagnosis.ts";
import { FakeKubernetes, podObject, type PodOptions } from "./testing/fake-kubernetes.ts";

const desired = { revision: "r1", rolls: "a" };

async function pod(parts: PodOptions): Promise<Pod> {
  const kubernetes = new FakeKubernetes();
  kubernetes.objects.set("/api/v1/namespaces/default/pods/orders-2", podObject("orders-2", parts));
  const found = await readPod(kubernetes, "default", "orders-2", new AbortController().signal);
  assert.ok(found);
  return found;
}

function container(state: object, more: object = {}): PodOptions {
  return {
    ready: false,
    status: { containerStatuses: [{ name: "node", image: "sha256:1", restartCount: 0, state, ...more }] },
  };
}

const waiting = (reason: string, message = "") => ({ waiting: { reason, message } });
const terminated = (exitCode: number, message = "", reason = "Error") => ({
  terminated: { exitCode, message, reason },
});
const unschedulable = {
  ready: false,
  status: {
    phase: "Pending",
    conditions: [
      {
        type: "PodScheduled",
        status: "False",
        reason: "Unschedulable",
        message: "0/3 nodes are available: 3 Insufficient cpu.",
      },
    ],
  },
};

describe("diagnoses why a pod is not ready", () => {
  const cases: [string, PodOptions, string | undefined, string | undefined][] = [
    ["nothing", {}, undefined, undefined],
    ["that it is an old one", { revision: "r0" }, "its pod has not been replaced yet", "expected"],
    [
      "that it is made from something else",
      { rolls: "b", ready: false },
      "its pod has not been replaced yet",
      "expected",
    ],
    ["no room", unschedulable, "Pending: 0/3 nodes are available: 3 Insufficient cpu.", "unlikely"],
    [
      "an image that can't be pulled",
      container(waiting("ImagePullBackOff", "Back-off pulling image")),
      "ImagePullBackOff: Back-off pulling image (image quorumkit/node:9)",
      "unlikely",
    ],
    [
      "an image that may not be pulled",
      container(waiting("ErrImageNeverPull")),
      "ErrImageNeverPull (image quorumkit/node:9)",
      "never",
    ],
    [
      "a config that the node can't use",
      container(waiting("CrashLoopBackOff"), {
        restartCount: 1,
        lastState: terminated(78, "quorumkit-node: api.port: …\n"),
      }),
      "CrashLoopBackOff: node exited with code 78, 1 restarts: quorumkit-node: api.port: …",
      "never",
    ],
    [
      "an end that may not be the last",
      container(waiting("CrashLoopBackOff"), { restartCount: 2, lastState: terminated(1, "no") }),
      "CrashLoopBackOff: node exited with code 1, 2 restarts: no",
      "possible",
    ],
    [
      "ends without end",
      container(waiting("CrashLoopBackOff"), { restartCount: 3, lastState: terminated(137, "", "OOMKilled") }),
      "CrashLoopBackOff: node exited with code 137 (OOMKilled), 3 restarts",
      "never",
    ],
    ["the node", container({ running: {} }), "not ready", "possible"],
  ];
  for (const [name, parts, text, recovery] of cases) {
    test(name, async () => {
      const problem = diagnosePod(await pod(parts), desired, 0);
      assert.deepEqual([problem?.text, problem?.recovery], [text, recovery]);
    });
  }
});

test("attributes exits before the first poll to a possibly different config", async () => {
  const found = await pod(
    container(waiting("CrashLoopBackOff"), { restartCount: 5, lastState: terminated(78, "bad") }),
  );
  assert.equal(countRestarts(found), 5);
  assert.equal(diagnosePod(found, desired, 5)?.recovery, "possible");
  assert.equal(diagnosePod(found, desired, 4)?.recovery, "never");
});

test("falls back to the log if a container left no message, and to the node if it is running", async () => {
  const ended = await pod(container(waiting("CrashLoopBackOff"), { restartCount: 1, lastState: terminated(1) }));
  assert.deepEqual(diagnosePod(ended, desired, 0)?.log, { container: "node", previous: true });
  const running = diagnosePod(await pod(container({ running: {} })), desired, 0);
  assert.deepEqual([running?.isRunning, running?.log], [true, { container: "node", previous: false }]);
});

describe("with an injected proxy as the first container", () => {
  const running = (name: string, ready: boolean) => ({ name, ready, state: { running: {} } });

  async function meshed(status: Record<string, unknown>): Promise<Pod> {
    const found = await pod({ ready: false, status });
    const containers = [{ name: "proxy", image: "proxy:1" }, ...found.spec.containers];
    return { ...found, spec: { ...found.spec, containers } };
  }

  test("a node in a crash loop does not count as running", async () => {
    const node = { name: "node", state: waiting("CrashLoopBackOff"), lastState: terminated(1) };
    assert.equal(isNodeRunning(await meshed({ containerStatuses: [node, running("proxy", true)] })), false);
  });

  test("the log is the node's if the node is not ready", async () => {
    const found = await meshed({ containerStatuses: [running("node", false), running("proxy", true)] });
    assert.equal(isNodeRunning(found), true);
    assert.deepEqual(diagnosePod(found, desired, 0)?.log, { container: "node", previous: false });
  });

  test("the proxy is named if it is the cause, also as an init container", async () => {
    const log = { container: "proxy", previous: false };
    for (const status of [
      { containerStatuses: [running("node", true), running("proxy", false)] },
      { phase: "Pending", initContainerStatuses: [running("proxy", false)] },
    ]) {
      const problem = diagnosePod(await meshed(status), desired, 0);
      assert.deepEqual(problem, { text: "container proxy is not ready", recovery: "possible", log });
    }
  });
});

test("waits for a missing or terminating pod", async () => {
  assert.equal(diagnosePod(undefined, desired, 0)?.recovery, "possible");
  const object = await pod({});
  const stopping = { ...object, metadata: { ...object.metadata, deletionTimestamp: "2026-11-21T08:00:00Z" } };
  assert.deepEqual(diagnosePod(stopping, desired, 0), { text: "its pod is terminating", recovery: "expected" });
});

test("shows only the errors from a running node's log", () => {
  const log = [
    '{"level":"info","msg":"waits for others"}',
    '{"level":"error","msg":"the disk is full","node_id":"orders-1"}',
    "quorumkit-node: a line that is no record",
  ].join("\n");
  assert.equal(extractErrorLines(log), "the disk is full\nquorumkit-node: a line that is no record");
  assert.equal(extractErrorLines('{"level":"warn","msg":"slow"}'), "");
});
