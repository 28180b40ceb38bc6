/** The preflight of the shipped production stack on real Kubernetes, whose node first is local and then claims to be on AWS. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { connectKubernetes } from "../../components/provider/kubernetes/connection.ts";
import { serviceAddress } from "../../components/provider/kubernetes/service-address.ts";
import { testContext } from "../../components/provider/kubernetes/testing/fake-kubernetes.ts";
import { nodeImage } from "../support/docker.ts";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import { podImage, tagImage } from "../support/kubernetes/containerd.ts";
import { startS3Server } from "../support/versitygw.ts";
import type { KubernetesStack } from "./kubernetes-stack.ts";
import { openRegion } from "./regions.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;

const gp3 = { target: { kubernetes: { storage_class: "gp3" } } };

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1, images: [] });
  resources.defer(() => kubernetes.stop());
  // Standby mode requires backups, and a preview reads the bucket.
  const buckets = await startS3Server({ host: kubernetes.hostAddress });
  resources.defer(() => buckets.stop());
  await buckets.createBucket("coordinator-backups-us-west");
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const storage = { endpoint: buckets.url, access_key_id: accessKeyId, secret_access_key: secretAccessKey };
  stack = await openRegion(kubernetes, "us-west", {}, { backup: { enabled: true, storage } });
  resources.defer(() => stack.remove());
});

after(() => resources.disposeAsync());

/** No pod is started, so any content will do. */
async function loadImage(name: string): Promise<void> {
  for (const { machine } of kubernetes.workers) await tagImage(machine, podImage, name);
}

const listErrors = (text: string) => text.split("\n").filter((line) => /^\s*error: .* has a problem/.test(line));

test("a local cluster must have the default images, even if they were loaded just now", async () => {
  await loadImage(nodeImage);
  const text = await stack.failingPreview({});
  assert.equal(listErrors(text).length, 1, text);
  assert.match(text, /image quorumkit\/load-balancer:\S+ is not published .* node worker-1 does not list it/);
  assert.match(text, /warning: the AWS Load Balancer Controller was not found/);
  assert.match(text, /warning: external-dns was not found/);
});

test("a node selector must match a node", async () => {
  const text = await stack.failingPreview({ target: { kubernetes: { scheduling: { node_selector: { pool: "a" } } } } });
  assert.match(listErrors(text).join(), /no Kubernetes node has the labels pool=a/);
});

test("on AWS, an update names every problem with its fix, and creates nothing", async () => {
  await kubernetes.kubectl("patch", "node", "worker-1", "--patch", '{"spec":{"providerID":"aws:///us-west-2a/i-0"}}');
  await kubernetes.apply([
    {
      apiVersion: "storage.k8s.io/v1",
      kind: "StorageClass",
      metadata: { name: "gp3" },
      provisioner: "ebs.csi.aws.com",
    },
  ]);
  const text = await stack.failingUp(gp3);
  const expected = [
    /CSI driver ebs\.csi\.aws\.com, .* is not installed.* Fix: /,
    /image quorumkit\/node:\S+ is not published .* Fix: .*images --push/,
    /image quorumkit\/load-balancer:\S+ is not published .* Fix: /,
    /the AWS Load Balancer Controller was not found .* would get no address\. Fix: /,
    /reserved domain.* coordinator\.example\.com \(regions\.dns\.host\).* Fix: /,
  ];
  for (const problem of expected) assert.match(listErrors(text).join("\n"), problem);
  assert.doesNotMatch(text, /<nil>/);
  assert.equal((await kubernetes.tryKubectl(["get", "namespace", "us-west"])).code, 1);
});

test("on AWS, the preview passes once the problems are fixed", async () => {
  const versions = [{ name: "v1beta1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }];
  const names = { kind: "TargetGroupBinding", plural: "targetgroupbindings" };
  await kubernetes.apply([
    { apiVersion: "storage.k8s.io/v1", kind: "CSIDriver", metadata: { name: "ebs.csi.aws.com" }, spec: {} },
    {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: "targetgroupbindings.elbv2.k8s.aws" },
      spec: { group: "elbv2.k8s.aws", scope: "Namespaced", names, versions },
    },
  ]);
  const regions: unknown = JSON.parse(
    JSON.stringify(stack.cluster()["regions"]).replaceAll("example.com", "acme.internal"),
  );
  const digest = `sha256:${"0".repeat(64)}`;
  const text = await stack.preview({
    regions,
    load_balancer: { image: `registry.acme.internal/load-balancer@${digest}` },
    target: { kubernetes: { ...gp3.target.kubernetes, image: `registry.acme.internal/node@${digest}` } },
  });
  assert.doesNotMatch(text, /not published|Controller was not found|reserved domain|CSI driver/);
  assert.match(text, /ServiceAddress::cluster-witness-voter-1-address/);
});

test("on AWS, a Service that gets no address is an error", async () => {
  // The test cluster gives every LoadBalancer Service an address, so this uses one of a different type.
  const connection = { kubeconfig: kubernetes.kubeconfig };
  const inputs = { connection, namespace: "kube-system", service: "kube-dns", patience: "1s" };
  await assert.rejects(
    serviceAddress(connectKubernetes).create(testContext().context, inputs),
    /no external address after 1s, so it cannot be reached on AWS\. No controller has reported a problem\. Fix: /,
  );
});
