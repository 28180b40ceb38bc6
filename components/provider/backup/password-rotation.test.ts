import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReadyResponse } from "../node/ready.ts";
import { waitForOwnRotations } from "./password-rotation.ts";

const pending = "backup password: waiting for the new password to be stored in the copy offsite";

function wait(component: string, timeout: string, probe: () => string[] | undefined): Promise<void> {
  const urn = `urn:pulumi:prod::shop::quorumkit:${component}$quorumkit:host:NodeProcess::orders-process`;
  const respond = (): Promise<ReadyResponse | undefined> => {
    const pendingRotations = probe();
    return Promise.resolve(pendingRotations && ({ pendingRotations } as ReadyResponse));
  };
  return waitForOwnRotations({ urn, signal: new AbortController().signal }, respond, timeout);
}

test("a single node's update ends only when the node reports no rotation", async () => {
  const responses = [[pending], undefined, []];
  await wait("single-node:SingleNode", "1m", () => responses.shift());
  assert.equal(responses.length, 0);
  await assert.rejects(
    wait("single-node:SingleNode", "1ms", () => [pending]),
    /did not finish.*\n.*the copy offsite/,
  );
});

test("a member does not wait for a leader that is updated after it", async () => {
  await wait("local-cluster:LocalCluster", "1ms", () => [pending]);
});
