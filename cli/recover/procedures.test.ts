import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operator } from "../operator.ts";
import type { ClusterHandle } from "./members.ts";
import { recoverQuorum } from "./procedures.ts";

const intact = (index: number): object => ({ state: "intact", cluster_id: "old", term: 2, index });
const agreeing: Operator = { log: () => undefined, confirm: () => Promise.resolve() };

/** A cluster without a quorum that records every change. `failing` names the step that fails. */
function fakeCluster(data: Record<string, object>, failing?: string): { cluster: ClusterHandle; changes: string[] } {
  const changes: string[] = [];
  const record = (change: string) => (): Promise<void> => Promise.resolve(void changes.push(change));
  const nodes = Object.keys(data).map((id) => ({ id, address: "", checksum: "" }));
  const cluster: ClusterHandle = {
    deployed: { platform: "docker", cluster: "orders", joinToken: "token", nodes, dockerHost: "", stack: "" },
    timeout: 0,
    signal: new AbortController().signal,
    platform: {
      withNodes: (work) => work([]),
      stopAll: record("stop"),
      startAll: record("start"),
      restart: record("restart"),
      hasVolume: () => Promise.resolve(true),
      exec: () => Promise.resolve(1),
      runOneOff: (member, [, step = ""], { stdout }) => {
        if (step !== "inspect") changes.push(`${step} ${member}`);
        stdout(JSON.stringify(step === "inspect" ? data[member] : { moved_to: "/old", keys: 1, revision: 1 }));
        return Promise.resolve(step === failing ? 1 : 0);
      },
    },
  };
  return { cluster, changes };
}

const lostQuorum = (): Record<string, object> => ({ a: { state: "empty" }, b: intact(5), c: { state: "empty" } });

test("the other members are reset only after the survivor is a cluster, and before any member starts", async () => {
  const { cluster, changes } = fakeCluster(lostQuorum());
  await recoverQuorum(cluster, {}, agreeing);
  assert.deepEqual(changes, ["stop", "force-single b", "reset a", "reset c", "start"]);
});

test("if force-single fails, no other member is reset", async () => {
  const { cluster, changes } = fakeCluster(lostQuorum(), "force-single");
  await assert.rejects(recoverQuorum(cluster, {}, agreeing), /force-single .* failed for b/);
  assert.deepEqual(changes, ["stop", "force-single b"]);
});

test("nothing changes if a volume cannot be read or the operator declines", async () => {
  const unreadable = fakeCluster(lostQuorum(), "inspect");
  await assert.rejects(recoverQuorum(unreadable.cluster, {}, agreeing), /inspect` failed/);
  const declined = fakeCluster(lostQuorum());
  const declining = { ...agreeing, confirm: () => Promise.reject(new Error("declined")) };
  await assert.rejects(recoverQuorum(declined.cluster, {}, declining), /declined/);
  assert.deepEqual([...unreadable.changes, ...declined.changes], []);
});

test("a survivor that differs from the approved one ends the recovery", async () => {
  const data = lostQuorum();
  const { cluster, changes } = fakeCluster(data);
  const confirm = (): Promise<void> => Promise.resolve(void Object.assign(data, { a: intact(9) }));
  await assert.rejects(recoverQuorum(cluster, { force: true }, { ...agreeing, confirm }), /a now has the newest data/);
  assert.deepEqual(changes, ["stop"]);
});
