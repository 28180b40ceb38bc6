import assert from "node:assert/strict";
import { test } from "node:test";
import { secretSignature, signatureKey } from "../../components/provider/core/values.ts";
import { findClusters, selectCluster } from "./stack-state.ts";

const secret = (value: unknown): object => ({ [signatureKey]: secretSignature, plaintext: JSON.stringify(value) });

const members = (cluster: string): object => ({
  type: "quorumkit:cluster:ClusterMembers",
  parent: cluster,
  outputs: { cluster, joinToken: secret("token"), nodes: [] },
});

const onKubernetes = (namespace: string, cluster = "orders"): object => ({
  type: "quorumkit:kubernetes:MembersBefore",
  outputs: {
    cluster,
    namespace,
    statefulSet: "orders",
    joinToken: secret("token"),
    nodes: [],
    connection: secret({ kubeconfig: secret("content") }),
  },
});

const clusters = findClusters({
  deployment: {
    resources: [
      { type: "pulumi:pulumi:Stack" },
      members("processes"),
      members("carts"),
      {
        type: "quorumkit:docker:DockerHost",
        parent: "carts",
        outputs: { dockerHost: "unix:///d", stack: "shop/prod" },
      },
      onKubernetes("east"),
      onKubernetes("west"),
      { ...onKubernetes("old"), delete: true },
    ],
  },
});

test("Docker and Kubernetes clusters are found with their secrets, and other clusters are ignored", () => {
  assert.deepEqual(
    clusters.map((each) => [
      each.joinToken,
      each.platform === "docker" ? each.dockerHost : each.platform === "kubernetes" && each.connection.kubeconfig,
    ]),
    [
      ["token", "unix:///d"],
      ["token", "content"],
      ["token", "content"],
    ],
  );
});

test("a cluster is selected only if the choice is unambiguous", () => {
  assert.equal(selectCluster(clusters, "carts"), clusters[0]);
  assert.equal(selectCluster(clusters, "west/orders"), clusters[2]);
  assert.equal(selectCluster(clusters.slice(1, 2), undefined), clusters[1]);
  assert.throws(() => selectCluster(clusters, undefined), /--cluster: carts, east\/orders, west\/orders/);
  assert.throws(() => selectCluster(clusters, "orders"), /several clusters/);
  assert.throws(() => selectCluster(clusters, "other"), /no cluster other/);
  assert.throws(() => selectCluster(findClusters({ deployment: {} }), undefined), /no ComposeCluster/);
});

test("a region's witness is selected only by name, or if the region has nothing else", () => {
  const resources = [onKubernetes("west", "orders-witness"), onKubernetes("west")];
  const region = findClusters({ deployment: { resources } });
  assert.equal(selectCluster(region, undefined).cluster, "orders");
  assert.equal(selectCluster(region, "orders-witness").cluster, "orders-witness");
  assert.equal(selectCluster(region.slice(0, 1), undefined).cluster, "orders-witness");
});
