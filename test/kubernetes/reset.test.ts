/** The clean-up between the files that share a cluster. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { findDifferences, resetCluster, takeSnapshot } from "../support/kubernetes/reset.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";

const kubernetes = await provideKubernetes();
after(() => kubernetes.stop());
const baseline = await takeSnapshot(kubernetes);

test("deletes namespaces, cluster-scoped objects, retained volumes and objects in existing namespaces", async () => {
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };
  await kubernetes.apply([
    { apiVersion: "v1", kind: "Namespace", metadata: { name: "left" } },
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "left", namespace: "left" }, spec: claim },
    { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "left", namespace: "default" } },
    { apiVersion: "storage.k8s.io/v1", kind: "CSIDriver", metadata: { name: "left" } },
  ]);
  await kubernetes.kubectl("wait", "--namespace=left", "pvc/left", "--for=jsonpath={.status.phase}=Bound");
  const volume = (await kubernetes.kubectl("get", "pv", "--output=name")).trim();
  await kubernetes.kubectl("patch", volume, "--patch", '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}');
  await resetCluster(kubernetes, baseline);
  assert.deepEqual(await findDifferences(kubernetes, baseline), []);
  const remaining = await kubernetes.kubectl("get", "namespaces,pv,configmaps,csidrivers", "--output=name");
  assert.doesNotMatch(remaining, /left|persistentvolume/);
});

test("fails if an existing object was changed, and names it", async (t) => {
  await kubernetes.kubectl("label", "node/worker-1", "pool=a");
  t.after(() => kubernetes.kubectl("label", "node/worker-1", "pool-"));
  await assert.rejects(
    resetCluster(kubernetes, baseline),
    /changed \/Node\.\/worker-1, so it must use startKubernetes/,
  );
});
