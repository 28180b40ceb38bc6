import assert from "node:assert/strict";
import { test } from "node:test";
import { valueAt } from "@quorumkit/schema";
import type { StackArgs } from "../../plan/stack-file/stack-file.ts";
import { resolveOutput } from "../../resources/outputs.ts";
import { joinRegions } from "../global/join-regions.ts";
import { lookUpAccount } from "../testing/account-limits.ts";
import { account, afterGlobalStack, createEksArgs, eksLookup, regionsSecret } from "../testing/eks-account.ts";
import { getRejection, type Lookup, type ProgramRun, run } from "../testing/pulumi-mocks.ts";
import { createEksRegion } from "./eks-region.ts";

const deploy = (args: StackArgs, lookup = afterGlobalStack(args)) =>
  run(() => createEksRegion("c", args, account), lookup);
const adminRole = "arn:aws:iam::111122223333:role/operators";
const eks = { apiNetworks: ["203.0.113.0/24"], version: "1.34", adminRoles: [adminRole] };
const west = await deploy(createEksArgs({ here: "west" }, [{ eks }]));
const { getResource, assertDependsOn, resources } = west;
const digest = `sha256:${"1".repeat(64)}`;

/** Returns each DNS name with the Service whose address it gets. */
function listRecords(program: ProgramRun<unknown>): Record<string, unknown> {
  const records = program.resources.filter(({ type }) => type === "aws:route53/record:Record");
  return Object.fromEntries(
    records.map(({ name, inputs }) => {
      const [address = ""] = program.getResource(name).needs;
      return [String(inputs["name"]), program.getResource(address).inputs["service"]];
    }),
  );
}

/** Returns the message of the error, and asserts that nothing was created. */
async function getError(args: StackArgs, lookup = afterGlobalStack(args), context = account): Promise<string> {
  const { result, list } = await run(
    () => createEksRegion("c", args, context).catch((error: unknown) => error),
    lookup,
  );
  assert.ok(result instanceof Error);
  assert.deepEqual(list, []);
  return result.message;
}

test("creates the region's own AWS resources, and none that connect it to another region", () => {
  const aws = resources.filter(({ type }) => type.startsWith("aws:"));
  const counts = Object.entries(Object.groupBy(aws, ({ type }) => type.split(":").at(-1) ?? ""));
  assert.deepEqual(Object.fromEntries(counts.map(([type, all]) => [type, all?.length])), {
    Eip: 3,
    NatGateway: 3,
    Route: 3,
    SecurityGroup: 1,
    SecurityGroupIngressRule: 1,
    Role: 2,
    RolePolicyAttachment: 7,
    Cluster: 1,
    PodIdentityAssociation: 1,
    Repository: 2,
    Record: 2,
    AccessEntry: 1,
    AccessPolicyAssociation: 1,
  });
  for (const { type, name, inputs } of aws) {
    if (!/^aws:(?:iam|route53)/.test(type)) assert.equal(inputs["region"], "us-west-2", name);
  }
  assert.partialDeepStrictEqual(getResource("c-platform-eks-cluster"), {
    protect: true,
    inputs: {
      name: "orders-west",
      version: "1.34",
      computeConfig: { enabled: true },
      vpcConfig: { publicAccessCidrs: ["203.0.113.0/24"] },
    },
  });
  assert.equal(aws.find(({ type }) => type.endsWith(":AccessEntry"))?.inputs["principalArn"], adminRole);
  assert.partialDeepStrictEqual(getResource("c-platform-eks-us-west-2b-route").inputs, {
    routeTableId: "rtb-us-west-2b",
  });
  assert.equal(getResource("c-platform-eks-us-west-2b-nat").inputs["subnetId"], "subnet-public-us-west-2b");
});

test("reads what the global stack writes", async () => {
  const global = await run(() => joinRegions("g", createEksArgs(), account), eksLookup());
  const { value } = global.getResource("g-east-foundation-secret-version").inputs["secretString"] as { value: string };
  // The mock's token is too short for a regions.secret.
  const secrets = { "us-east-1/quorumkit/orders-east": value.replace("the-token", regionsSecret) };
  const east = await deploy(createEksArgs({ here: "east" }), eksLookup(secrets));
  assert.equal(east.getResource("c-platform-eks-api-group").inputs["vpcId"], "g-east-foundation-vpc-id");
  const identity = east.getResource("c-platform-pod-identity").inputs;
  assert.partialDeepStrictEqual(identity, { clusterName: "orders-east", roleArn: "g-east-writer-role-arn" });
  const pod = valueAt(east.getResource("c-nodes").inputs, ["spec", "template", "spec", "serviceAccountName"]);
  assert.deepEqual([identity["namespace"], identity["serviceAccount"]], ["orders", pod]);
});

test("provides the storage class and the load balancer class that the cluster uses, and enforces network policies", () => {
  assert.partialDeepStrictEqual(getResource("c-platform-storage-class").inputs, {
    metadata: { name: "gp3" },
    provisioner: "ebs.csi.eks.amazonaws.com",
    parameters: { encrypted: "true" },
    volumeBindingMode: "WaitForFirstConsumer",
  });
  assert.partialDeepStrictEqual(getResource("c-nodes").inputs, {
    spec: { volumeClaimTemplates: [{ spec: { storageClassName: "gp3" } }] },
  });
  for (const service of ["c-public", "c-witness-voter-1"]) {
    assert.equal(valueAt(getResource(service).inputs, ["spec", "loadBalancerClass"]), "eks.amazonaws.com/nlb");
  }
  assert.partialDeepStrictEqual(getResource("c-platform-network-policies").inputs, {
    metadata: { name: "amazon-vpc-cni", namespace: "kube-system" },
    data: { "enable-network-policy-controller": "true" },
  });
});

test("requires a member in each zone, although the first Kubernetes node would fit them all", () => {
  const perZone = valueAt(getResource("c-nodes").inputs, ["spec", "template", "spec", "topologySpreadConstraints", 0]);
  assert.partialDeepStrictEqual(perZone, {
    topologyKey: "topology.kubernetes.io/zone",
    whenUnsatisfiable: "DoNotSchedule",
    maxSkew: 1,
    minDomains: 3,
  });
});

test("pushes the images to the region's repositories, and runs them by digest", () => {
  const { inputs } = resources.find(({ type }) => type.endsWith(":PushedImages")) ?? assert.fail();
  assert.partialDeepStrictEqual(inputs, { registry: "ecr.example/orders-west", password: { value: "the-ecr-token" } });
  const image = (name: string) =>
    valueAt(getResource(name).inputs, ["spec", "template", "spec", "containers", 0, "image"]);
  assert.deepEqual(["c-nodes", "c-witness-nodes", "c-load-balancer"].map(image), [
    `ecr.example/orders-west/node@${digest}`,
    `ecr.example/orders-west/node@${digest}`,
    `ecr.example/orders-west/load-balancer@${digest}`,
  ]);
});

test("creates no repositories if the spec names both images", async () => {
  const images = {
    target: { kind: "kubernetes", kubernetes: { image: "ghcr.io/acme/node:1" } },
    loadBalancer: { image: "ghcr.io/acme/load-balancer:1" },
  };
  const { list } = await deploy(createEksArgs({ here: "west" }, [], images));
  assert.deepEqual(
    list.filter((line) => /Repository|Images/.test(line)),
    [],
  );
});

test("creates the platform before the cluster, and deletes it afterwards", () => {
  const platform = resources.filter(({ type, name }) => type.startsWith("aws:") && name.startsWith("c-platform-"));
  assertDependsOn("c", [
    ...platform.map(({ name }) => name),
    "c-platform-storage-class",
    "c-platform-network-policies",
  ]);
  assertDependsOn("c-preflight", ["c-platform-storage-class"]);
});

test("points the endpoint and the witness's name at their load balancers, without waiting for the members", () => {
  assert.deepEqual(listRecords(west), {
    "west.kit.home.arpa": "orders-public",
    "orders-witness-west-1.west.internal.kit.home.arpa": "orders-witness-west-1",
  });
  assert.partialDeepStrictEqual(getResource("c-public-dns-record").inputs, {
    zoneId: "Z1",
    type: "CNAME",
    records: ["192.0.2.1"],
  });
  assert.deepEqual(getResource("c-preflight").inputs["dnsNames"], []);
  assert.throws(() => {
    assertDependsOn("c-witness-voter-1-dns-record", ["c-witness-ready"]);
  }, /doesn't wait/);
});

test("a witness region gets only the witness's record, and no backup role", async () => {
  const program = await deploy(createEksArgs({ here: "eu" }, [{}, {}, { role: "witness" }]));
  assert.deepEqual(listRecords(program), { "orders-witness-eu-1.eu.internal.kit.home.arpa": "orders-witness-eu-1" });
  assert.ok(!program.list.some((line) => line.endsWith("PodIdentityAssociation")));
});

test("in stretched mode, each member gets a record", async () => {
  assert.deepEqual(listRecords(await deploy(createEksArgs({ mode: "stretched", here: "west" }, [], { members: 5 }))), {
    "west.kit.home.arpa": "orders-west-public",
    "orders-west-1.west.internal.kit.home.arpa": "orders-west-1",
    "orders-west-2.west.internal.kit.home.arpa": "orders-west-2",
  });
});

test("stops before it creates anything if the global stack is missing or outdated", async () => {
  const args = createEksArgs({ here: "west" });
  assert.match(
    await getError(args, eksLookup()),
    /cannot read the secret quorumkit\/orders-west in us-west-2.*global stack first/,
  );
  const corrupted = await getError(args, eksLookup({ "us-west-2/quorumkit/orders-west": regionsSecret }));
  assert.match(corrupted, /has an unknown format/);
  assert.ok(!corrupted.includes(regionsSecret));
  const renamed = createEksArgs({ here: "west" }, [{ backups: { bucket: "other" } }]);
  assert.match(
    await getError(renamed, afterGlobalStack(args)),
    /bucket is "orders-kit-home-arpa-west" there and "other" here/,
  );
});

test("stops before it creates anything if the region could not work", async () => {
  const here = { here: "west" };
  assert.match(
    await getError(createEksArgs(here, [{ domain: "west.internal" }])),
    /regions\.list\[0\]\.domain: orders-witness-west-1\.west\.internal is not in the hosted zone .* want a subdomain of kit\.home\.arpa/,
  );
  assert.match(
    await getError(createEksArgs({ ...here, secret: "x".repeat(32) })),
    /regions\.secret: the value differs/,
  );
  const sharedBucket = { backup: { storage: { type: "s3", bucket: "orders" } } };
  assert.match(
    await getError(createEksArgs({ ...here, mode: "stretched" }, [], sharedBucket)),
    /regions\.list\[0\]\.backups\.bucket: the pods have no credentials/,
  );
  assert.match(
    await getError({ ...createEksArgs(here), overrides: { nods: {} } }, afterGlobalStack(createEksArgs(here))),
    /did you mean nodes/,
  );
  assert.match(await getError(createEksArgs()), /regions\.here: createEksRegion deploys one region/);
  const args = createEksArgs(here);
  assert.match(await getError(args, afterGlobalStack(args), { ...account, env: {} }), /no AWS credentials were found/);
});

test("a missing AWS CLI or a low quota stops the region and the global stack before their first resource", async () => {
  const args = createEksArgs({ here: "west" });
  const withoutCli = { ...account, env: { ...account.env, PATH: "/nonexistent" } };
  const lookup: Lookup = (token, inputs) =>
    lookUpAccount(token, inputs, { vcpus: 5 }) ?? afterGlobalStack(args)(token, inputs);
  assert.match(await getError(args, undefined, withoutCli), /AWS CLI is not on PATH.*install/);
  assert.match(await getError(args, lookup), /at least 8.*request-service-quota-increase/);
  const errors = await getRejection(() => joinRegions("g", createEksArgs(), withoutCli), lookup);
  assert.deepEqual(
    errors.map((line) => line.split(":")[0]),
    ["regions.list[0].platform", "regions.list[0].machines.region"],
  );
});

test("the load balancer pods wait for instances of their own, and the update waits for the endpoint", () => {
  const apart = { whenUnsatisfiable: "DoNotSchedule", minDomains: 2 };
  const path = ["spec", "template", "spec", "topologySpreadConstraints"];
  assert.partialDeepStrictEqual(valueAt(getResource("c-load-balancer").inputs, path), [apart, apart]);
  assert.deepEqual(getResource("c-endpoint-ready").inputs["urls"], [
    "https://west.kit.home.arpa",
    "https://orders.kit.home.arpa",
  ]);
  assertDependsOn("c-endpoint-ready", ["c-ready", "c-public-dns-record"]);
});

test("with an ACM certificate, only the public load balancer terminates TLS, and clients need no CA", async () => {
  const regions = { here: "west", dns: { host: "orders.kit.home.arpa", zoneId: "Z1", certificate: "acm" } };
  const program = await deploy(createEksArgs(regions));
  for (const host of ["west.kit.home.arpa", "orders.kit.home.arpa"]) {
    const expected = { inputs: { name: `_token.${host}.`, zoneId: "Z1", allowOverwrite: true }, retainOnDelete: true };
    assert.partialDeepStrictEqual(program.getResource(`c-endpoint-${host}-validation-record`), expected);
  }
  const position = (kind: string) => program.resources.findIndex(({ type }) => type.endsWith(`:${kind}`));
  assert.ok(position("CertificateValidation") < position("EksPlatform"));
  const terminating = program.resources.filter(
    ({ type, inputs }) => type.endsWith(":Service") && JSON.stringify(inputs).includes("ssl-cert"),
  );
  assert.deepEqual(
    terminating.map(({ name }) => name),
    ["c-public"],
  );
  assert.partialDeepStrictEqual(valueAt(terminating[0]?.inputs, ["metadata", "annotations"]), {
    "service.beta.kubernetes.io/aws-load-balancer-ssl-cert": "arn:aws:acm:us-west-2:111122223333:certificate/1",
    "service.beta.kubernetes.io/aws-load-balancer-ssl-ports": "443",
    "service.beta.kubernetes.io/aws-load-balancer-backend-protocol": "ssl",
  });
  assert.equal(await resolveOutput(program.result.cluster.caCertificate), undefined);
  const foreign = createEksArgs(regions, [], { security: { tls: { names: ["orders.other.arpa"] } } });
  assert.match(await getError(foreign), /cannot validate an ACM certificate for orders.other.arpa/);
});
