/** The members of the prod-us-west stack on real Kubernetes, under config changes, faults and node drains. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { underLoad } from "../support/under-load.ts";
import { timed, until } from "../support/until.ts";
import { clusterName, KubernetesStack, memberNames } from "./kubernetes-stack.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;
let address: string;

before(async () => {
  kubernetes = await startKubernetes({ nodes: 3 });
  resources.defer(() => kubernetes.stop());
  stack = await KubernetesStack.open(kubernetes);
  resources.defer(() => stack.remove());
  await stack.up();
  address = await stack.address();
});

after(() => resources.disposeAsync());

/** Runs `work` while a client sends requests to the public address. */
const withLoad = (t: TestContext, work: () => Promise<unknown>) => underLoad(t, address, work);

test("a hot change restarts no pod", async (t) => {
  const before = await stack.uids();
  const configMap = () =>
    stack.kubectl("get", "configmap", `${clusterName}-config`, "--output", "jsonpath={.metadata.uid}");
  const same = await configMap();
  const changes = { monitoring: { log_level: "debug" } };
  await timed(t, "up with a hot change", () => stack.up(changes));
  assert.deepEqual(await stack.uids(), before);
  assert.equal(await configMap(), same);
  assert.deepEqual(
    (await stack.pods()).map(({ restarts, lastWords }) => [restarts, lastWords]),
    memberNames(3).map(() => [0, ""]),
  );
});

test("a different kubeconfig for the same Kubernetes cluster replaces nothing", async () => {
  const kubeconfig = join(stack.project.directory, "kubeconfig");
  const text = await readFile(kubernetes.kubeconfig, "utf8");
  const other = text.replace(/https:[^"\s]+/, "$&/");
  assert.notEqual(other, text);
  await writeFile(kubeconfig, other, { mode: 0o600 });
  const preview = await stack.preview({ target: { kubernetes: { kubeconfig } } });
  assert.match(preview, /~ \d+ to update/);
  assert.doesNotMatch(preview, /to (?:replace|create|delete)/);
});

/** All changes so far, so that a later update changes only what it intends to. */
const grown: Changes = {
  resources: { requests: { storage: "2Gi" } },
  // Self-healing would restart a hung etcd before an update could detect it.
  fault_tolerance: { self_healing: { enabled: false } },
};
const rolling: Changes = { ...grown, api: { keep_alive_timeout: "75s" } };

test("volumes are expanded while the nodes run", async (t) => {
  const before = await stack.uids();
  await withLoad(t, async () => {
    await timed(t, "up with larger volumes", () => stack.up(grown));
  });
  assert.deepEqual(await stack.uids(), before);
  const path = "jsonpath={.items[*].status.capacity.storage}";
  const labels = "app.kubernetes.io/component=node";
  const sizes = await stack.kubectl("get", "persistentvolumeclaims", "--selector", labels, "--output", path);
  assert.equal(sizes, "2Gi 2Gi 2Gi");
});

/** Hangs the pod's etcd, as an unresponsive disk would. */
async function freeze(pod: string): Promise<void> {
  const program =
    `const {readdirSync,readFileSync}=require("node:fs");` +
    `const pid=readdirSync("/proc").find((id)=>/^\\d+$/.test(id)&&readFileSync("/proc/"+id+"/comm","utf8")==="etcd\\n");` +
    `process.kill(Number(pid),"SIGSTOP")`;
  await stack.kubectl("exec", pod, "--", "node", "-e", program);
}

test("a change that needs a restart replaces unhealthy pods first, then one at a time, the leader last", async (t) => {
  const leader = await stack.leader(address);
  const followers = memberNames(3).filter((name) => name !== leader);
  const [frozen = "", other = ""] = followers;
  await withLoad(t, async () => {
    await freeze(frozen);
    await until(`${frozen} is not ready`, 180_000, async () => {
      return (await stack.pods()).find(({ name }) => name === frozen)?.ready === false ? true : undefined;
    });
    assert.match(
      await stack.preview(rolling),
      new RegExp(
        `repairs ${frozen}, which is not healthy\\s+rolling update: restarts ${other}, ${leader} one at a time`,
      ),
    );
    await timed(t, "rolling three members", () => stack.up(rolling));
  });
  const order = (await stack.pods()).toSorted((a, b) => a.createdAt - b.createdAt).map(({ name }) => name);
  assert.deepEqual(order, [frozen, other, leader]);
});

test("members join and leave while clients keep working and no other member restarts", async (t) => {
  const before = await stack.uids();
  await withLoad(t, async () => {
    await timed(t, "3 to 5 members", () => stack.up({ ...rolling, members: 5 }));
    assert.deepEqual((await stack.uids()).slice(0, 3), before);
    await timed(t, "5 to 3 members", () => stack.up({ ...rolling, members: 3 }));
  });
  assert.deepEqual(await stack.uids(), before);
  const response = await fetch(`${address}/api/v1/cluster/members`);
  const { members } = (await response.json()) as { members: { node_id: string }[] };
  assert.deepEqual(members.map(({ node_id: id }) => id).sort(), memberNames(3));
  await timed(t, "3 to 5 members again, on the volumes of those that left", () => stack.up({ ...rolling, members: 5 }));
  await timed(t, "5 to 3 members again", () => stack.up({ ...rolling, members: 3 }));
});

test("the leader's pod is killed: writes continue, and the pod recovers", async (t) => {
  const leader = await stack.leader(address);
  await withLoad(t, async () => {
    await stack.kubectl("delete", "pod", leader, "--grace-period=0", "--force");
    await timed(t, "another leads", () =>
      until("another leads", 90_000, async () => ((await stack.leader(address)) === leader ? undefined : true)),
    );
    await timed(t, "all are ready again", () => stack.allReady());
  });
});

test("a volume is lost: its node rejoins automatically", async (t) => {
  const leader = await stack.leader(address);
  const lost = memberNames(3).find((name) => name !== leader) ?? "";
  await withLoad(t, async () => {
    await stack.kubectl("delete", "persistentvolumeclaim", `data-${lost}`, "--wait=false");
    await stack.kubectl("delete", "pod", lost, "--grace-period=1");
    await timed(t, "the node without data votes again", async () => {
      await stack.allReady();
      await until(`${lost} votes`, 360_000, async () => {
        const response = await fetch(`${address}/api/v1/cluster/members`);
        const { members } = (await response.json()) as { members: { node_id: string; voter: boolean }[] };
        return members.length === 3 && members.every(({ voter }) => voter) ? true : undefined;
      });
    });
  });
});

test("a Kubernetes node is drained: one member moves at a time, and no request fails", async (t) => {
  const [pod] = await stack.pods();
  assert.ok(pod);
  await withLoad(t, async () => {
    await timed(t, "drain", () =>
      kubernetes.kubectl("drain", pod.machine, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=180s"),
    );
    await timed(t, "all are ready elsewhere", () => stack.allReady());
  });
  const moved = (await stack.pods()).find(({ name }) => name === pod.name);
  assert.notEqual(moved?.machine, pod.machine);

  // With one member permanently down, the disruption budget protects the others: a second drain must wait.
  const [other] = (await stack.pods()).filter(({ name }) => name !== pod.name);
  assert.ok(other);
  const budget = JSON.parse(await stack.kubectl("get", "poddisruptionbudget", clusterName, "--output", "json")) as {
    status: { disruptionsAllowed: number; desiredHealthy: number };
  };
  assert.equal(budget.status.desiredHealthy, 2);
  assert.equal(budget.status.disruptionsAllowed, 1);
  await kubernetes.kubectl("uncordon", pod.machine);
});

test("without the image check, a missing image stops one member, and the old pods keep serving", async (t) => {
  await withLoad(t, async () => {
    const missing = { ...rolling, target: { kubernetes: { image: "quorumkit/node:none" } } };
    const unchecked = { "workload-preflight": { merge: { checkImages: false } } };
    const text = await timed(t, "up with a missing image", () => stack.failingUp(missing, unchecked));
    assert.match(text, /quorumkit\/node:none/);
    assert.match(text, /ErrImagePull|ImagePullBackOff/);
    assert.match(text, new RegExp(`${clusterName}-3`));
  });
  // Halfway through a rollout, a container of an old pod must still find its startup files.
  await stack.kubectl("exec", `${clusterName}-1`, "--", "node", "-e", "process.kill(1, 'SIGTERM')").catch(() => "");
  await until("the old pod is ready again", 360_000, async () => {
    const [first] = await stack.pods();
    return first?.restarts === 1 && first.ready ? true : undefined;
  });
  const ready = (await stack.pods()).filter((pod) => pod.ready).map(({ name }) => name);
  assert.deepEqual(ready, memberNames(2));
  await timed(t, "up with the image of before", () => stack.up(rolling));
  await stack.allReady();
});
