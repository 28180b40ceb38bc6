import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { layer } from "@quorumkit/schema";
import { findDeniedSide, type Policy } from "./addons/policy-problems.ts";
import { getObject, getObjectSpec } from "./nodes/testing/layouts.ts";
import { type KubernetesPlan, planKubernetes } from "./plan.ts";
import { certificateSubjects, getRemoteMembers } from "./preflight.ts";

type Values = Record<string, unknown>;

const secret = "a-secret-that-is-long-enough-for-regions";
const hostname = "external-dns.alpha.kubernetes.io/hostname";

/** Returns the args for `here` among west (the primary), east and eu. `items` override these regions in order. */
function createArgs(mode: string, here: string | undefined, items: readonly Values[] = [], more: Values = {}): Values {
  const list = ["west", "east", "eu"].map((name, index) => ({
    name,
    role: index === 0 ? "primary" : "secondary",
    endpoint: `https://${name}.example.com`,
    domain: `${name}.internal`,
    networks: [`10.${index + 1}.0.0/16`],
    backups: { bucket: `orders-${name}` },
    ...items[index],
  }));
  const backup = { enabled: true, storage: { type: "s3", bucket: "orders" } };
  const regions = { mode, secret, list, ...(here === undefined ? {} : { here }) };
  return layer(
    { name: "orders", system: "coordinator", members: 3, target: { kind: "kubernetes" }, backup, regions },
    more,
  );
}

function createPlan(...args: Parameters<typeof createArgs>): KubernetesPlan {
  const { value, errors } = planKubernetes(createArgs(...args));
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

function firstConfig(planned: KubernetesPlan | undefined) {
  const [node] = planned?.plan.nodes ?? [];
  assert.ok(node);
  return node.config;
}

const getNodeIds = (planned: KubernetesPlan | undefined) => planned?.plan.nodes.map(({ id }) => id);

describe("standby", () => {
  const items = [
    { roundTrips: { east: "70ms", eu: "250ms" } },
    { members: 1, zones: ["a"], machines: { region: "us-east-1" } },
  ];

  test("a region is an ordinary cluster with its own size, placement, bucket and names", () => {
    const dns = { host: "orders.example.com", readHost: "read.example.com" };
    const east = createPlan("standby", "east", items, { regions: { dns } });
    const { node, cluster, backup, consensus, security } = firstConfig(east);
    assert.deepEqual(getNodeIds(east), ["orders-1"]);
    assert.deepEqual([cluster.name, node.region, node.zone, consensus.engine], ["orders", "east", "a", "etcd"]);
    assert.deepEqual([backup.storage.bucket, backup.storage.region], ["orders-east", "us-east-1"]);
    assert.deepEqual(security.tls.names, ["east.example.com", "orders.example.com", "read.example.com"]);
    assert.equal(getRemoteMembers(east), undefined);
  });

  test("each region has its own prefix in a backup copy, whose credentials are only in a Secret", () => {
    const keys = { accessKeyId: "copy-key-id", secretAccessKey: "copy-key-secret", sessionToken: "copy-key-token" };
    const backup = { copies: [{ name: "offsite", type: "s3", bucket: "offsite", region: "eu-west-1", ...keys }] };
    const east = createPlan("standby", "east", items, { backup });
    assert.deepEqual(firstConfig(east).backup.copies, [{ ...backup.copies[0], prefix: "orders/east" }]);
    const withKeys = east.objects.filter((object) => JSON.stringify(object).includes("copy-key-"));
    assert.deepEqual(
      withKeys.map(({ manifest, secret }) => [manifest.kind, secret]),
      [["Secret", true]],
    );
    assert.deepEqual(firstConfig(createPlan("stretched", "east", [], { backup })).backup.copies, backup.copies);
  });

  test("its nodes list the regions, and the witnesses nearest first", () => {
    const { multiRegion } = firstConfig(createPlan("standby", "eu", items));
    assert.deepEqual([multiRegion?.region, multiRegion?.primary], ["eu", "west"]);
    assert.deepEqual(multiRegion?.regions[1], { name: "east", url: "https://east.example.com" });
    assert.deepEqual(
      multiRegion.witnesses,
      ["eu", "west", "east"].map((name) => `https://orders-witness-${name}-1.${name}.internal:8443`),
    );
    assert.equal(multiRegion.caFile, "/etc/quorumkit/tls/ca.crt");
  });

  test("its nodes can check only the buckets in their own cloud", () => {
    const aws = { provider: "aws", machines: { region: "us-east-1" } };
    const { multiRegion } = firstConfig(createPlan("standby", "west", [{ provider: "aws" }, aws, { provider: "gcp" }]));
    assert.deepEqual(
      multiRegion?.regions.map(({ bucket, bucketRegion }) => [bucket, bucketRegion]),
      [
        ["orders-west", "west"],
        ["orders-east", "us-east-1"],
        [undefined, undefined],
      ],
    );
  });

  test("its witness forms a quorum with the others, with timeouts derived from the round trips", () => {
    const { witness } = createPlan("standby", "west", items, { system: "grape" });
    const { system, cluster, consensus, multiRegion, backup } = firstConfig(witness);
    assert.deepEqual(
      [system, cluster.name, multiRegion, backup.enabled],
      ["coordinator", "orders-witness", undefined, false],
    );
    assert.deepEqual(
      cluster.peers.map(({ host }) => host),
      ["orders-witness-east-1.east.internal", "orders-witness-eu-1.eu.internal"],
    );
    assert.deepEqual([consensus.heartbeatInterval, consensus.electionTimeout], ["250ms", "2.5s"]);
    assert.equal(getObject(witness?.objects ?? [], "nodes").metadata.namespace, "orders");
  });

  test("a region with role witness runs only the witness", () => {
    const eu = createPlan("standby", "eu", [{}, {}, { role: "witness", backups: {} }]);
    assert.deepEqual([getNodeIds(eu), eu.witness], [["orders-witness-eu-1"], undefined]);
    assert.equal(getObject(eu.objects, "namespace").metadata.name, "orders");
  });

  test("no object contains the secret, and only Secrets contain the witness token", () => {
    const west = createPlan("standby", "west");
    const objects = [...west.objects, ...(west.witness?.objects ?? [])];
    const keysContaining = (text: string) =>
      objects.filter((each) => JSON.stringify(each).includes(text)).map(({ key }) => key);
    assert.deepEqual(keysContaining(secret), []);
    assert.deepEqual(keysContaining(firstConfig(west).multiRegion?.witnessToken ?? ""), ["credentials"]);
  });

  test("policies allow region and witness traffic, and no other access to a witness", () => {
    const west = createPlan("standby", "west", [], {
      target: { kubernetes: { networkPolicies: { clientNamespaces: ["shop"] } } },
    });
    const policies = [...west.objects, ...(west.witness?.objects ?? [])]
      .filter(({ manifest }) => manifest.kind === "NetworkPolicy")
      .map(({ manifest }) => manifest as unknown as Policy);
    const podOf = (objects: KubernetesPlan["objects"], key: string) => {
      const { metadata } = getObjectSpec(objects, key)["template"] as { metadata: { labels: Record<string, string> } };
      return { namespace: "orders", labels: metadata.labels };
    };
    const node = podOf(west.objects, "nodes");
    const balancer = podOf(west.objects, "load-balancer");
    const witness = podOf(west.witness?.objects ?? [], "nodes");
    const east = { address: "10.2.0.9" };
    const stranger = { address: "10.9.0.9" };
    const cases = [
      [node, witness, 8443, undefined],
      [node, east, 8443, undefined],
      [node, east, 443, undefined],
      [east, balancer, 443, undefined],
      [east, witness, 2380, undefined],
      [witness, east, 2380, undefined],
      [east, node, 2380, "ingress"],
      [stranger, witness, 8443, "ingress"],
      [stranger, balancer, 443, "ingress"],
      [witness, stranger, 2380, "egress"],
    ] as const;
    assert.deepEqual(
      cases.map(([from, to, port]) => findDeniedSide(policies, { from, to, port })),
      cases.map(([, , , side]) => side),
    );
  });

  test("overrides apply to the witness by its prefix", () => {
    const change = { merge: { metadata: { annotations: { team: "orders" } } } };
    const { value } = planKubernetes(createArgs("standby", "west"), undefined, { "witness-voter-1": change });
    assert.equal(getObject(value?.witness?.objects ?? [], "voter-1").metadata.annotations?.["team"], "orders");
  });
});

describe("stretched", () => {
  const west = () => createPlan("stretched", "west", [], { members: 5 });

  test("a region has its share of the members, with all others as peers", () => {
    const { cluster, node, multiRegion } = firstConfig(west());
    assert.deepEqual(getNodeIds(west()), ["orders-west-1", "orders-west-2"]);
    assert.deepEqual(
      [cluster.name, node.address, multiRegion?.mode],
      ["orders", "orders-west-1.west.internal", "stretched"],
    );
    assert.deepEqual(
      cluster.peers.map(({ host }) => host),
      ["west-2.west", "east-1.east", "east-2.east", "eu-1.eu"].map((name) => `orders-${name}.internal`),
    );
    assert.deepEqual(getRemoteMembers(west())?.at(-1), {
      id: "orders-eu-1",
      host: "orders-eu-1.eu.internal",
      ports: [8080, 2380],
    });
  });

  test("a member has a load balancer, a name that resolves to itself, and the names that every etcd requires", () => {
    const { objects } = west();
    const { type, publishNotReadyAddresses, selector } = getObjectSpec(objects, "voter-2");
    assert.deepEqual([type, publishNotReadyAddresses], ["LoadBalancer", true]);
    assert.equal((selector as Values)["statefulset.kubernetes.io/pod-name"], "orders-west-2");
    assert.deepEqual(getObject(objects, "voter-2").metadata.annotations, {
      [hostname]: "orders-west-2.west.internal",
      "external-dns.kubernetes.io/hostname": "orders-west-2.west.internal",
    });
    const hosts = (getObject(objects, "config")["data"] as Values)["orders-west-2.hosts"];
    assert.equal(hosts, "127.0.0.1 localhost orders-west-2.west.internal orders-west-2\n::1 localhost\n");
    assert.deepEqual(
      certificateSubjects(west())[1]?.hosts.filter((host) => host.endsWith(".internal")),
      ["orders-west-2.west", "quorumkit.west", "quorumkit.east", "quorumkit.eu"].map((name) => `${name}.internal`),
    );
  });

  test("one member per region may be evicted, and the service account is the cluster's", () => {
    assert.equal(getObjectSpec(west().objects, "nodes-disruption")["minAvailable"], 1);
    assert.equal(getObject(west().objects, "account").metadata.name, "orders");
  });
});

describe("clouds", () => {
  const scheme = "service.beta.kubernetes.io/aws-load-balancer-scheme";

  test("each cloud has its storage class, and a load balancer for each exposure", () => {
    const found = ["aws", "gcp", "azure", "on_premises"].map((provider) => {
      const { spec, objects } = createPlan("stretched", "west", [{ provider, exposure: "public" }]);
      const classes = ["public", "voter-1"].map((key) => getObjectSpec(objects, key)["loadBalancerClass"]);
      return [spec.target.kubernetes.storageClass, ...classes];
    });
    assert.deepEqual(found, [
      ["gp3", "service.k8s.aws/nlb", "service.k8s.aws/nlb"],
      ["premium-rwo", "networking.gke.io/l4-regional-external", undefined],
      ["managed-csi-premium", undefined, undefined],
      [undefined, undefined, undefined],
    ]);
  });

  test("the spec takes precedence, and members stay internal", () => {
    const kubernetes = { storageClass: "fast", annotations: { [scheme]: "internet-facing" } };
    const { spec, objects } = createPlan("stretched", "west", [{ provider: "aws" }], { target: { kubernetes } });
    const [clients, member] = ["public", "voter-1"].map((key) => getObject(objects, key).metadata.annotations);
    assert.deepEqual(
      [spec.target.kubernetes.storageClass, clients?.[scheme], clients?.[hostname], member?.[scheme]],
      ["fast", "internet-facing", "west.example.com", "internal"],
    );
  });
});

test("rejects unsupported region settings and names the option", () => {
  const certificates = { from: "cert-manager", issuer: "own" };
  const cases: [string, Values][] = [
    ["regions.here", createArgs("standby", undefined)],
    ["regions.secret", createArgs("standby", "west", [], { regions: { secret: undefined } })],
    ["regions.list.1.networks", createArgs("standby", "west", [{}, { networks: [] }])],
    [
      "target.kubernetes.certificates.from",
      createArgs("standby", "west", [], { target: { kubernetes: { certificates } } }),
    ],
    ["gateways", createArgs("stretched", "west", [], { gateways: 2 })],
    ["backup.storage.type", createArgs("stretched", "eu", [], { backup: { storage: { type: "filesystem" } } })],
  ];
  assert.deepEqual(
    cases.map(([, args]) => planKubernetes(args).errors.map(({ path }) => path)),
    cases.map(([path]) => [path]),
  );
});
