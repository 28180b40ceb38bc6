import assert from "node:assert/strict";
import { test } from "node:test";
import { resolveOutput } from "../../../test/engine/mocks.ts";
import type { StackArgs } from "../../plan/stack-file/stack-file.ts";
import { joinRegions } from "../global/join-regions.ts";
import { account, createEksArgs, eksLookup, regionsSecret } from "../testing/eks-account.ts";
import { getRejection, run } from "../testing/pulumi-mocks.ts";

const deploy = (args: StackArgs) => run(() => joinRegions("g", args, account), eksLookup());
const { resources, getResource, assertDependsOn, result } = await deploy(createEksArgs());
const ofType = (kind: string, from = resources) => from.filter(({ type }) => type.endsWith(`:${kind}`));

test("creates a VPC for each region, but no NAT gateway or cluster", () => {
  assert.deepEqual(
    ofType("Vpc")
      .map(({ inputs }) => `${String(inputs["region"])} ${String(inputs["cidrBlock"])}`)
      .sort(),
    ["eu-west-1 10.3.0.0/16", "us-east-1 10.2.0.0/16", "us-west-2 10.1.0.0/16"],
  );
  assert.deepEqual(
    ["NatGateway", "Eip", "Cluster"].flatMap((kind) => ofType(kind)),
    [],
  );
  // Inline routes would remove the default routes that the regions add.
  assert.ok(ofType("RouteTable").every(({ inputs }) => !("routes" in inputs)));
});

test("outputs no podIdentity command, because the region's stack creates the association", () => {
  assert.deepEqual(Object.keys(result.backups["west"] ?? {}), ["bucket", "roleArn"]);
});

test("peers each pair of regions once, with a route from every private subnet", () => {
  assert.deepEqual(
    ofType("VpcPeeringConnection")
      .map(({ name }) => name)
      .sort(),
    ["g-east-to-eu-peering", "g-east-to-west-peering", "g-eu-to-west-peering"],
  );
  assert.partialDeepStrictEqual(getResource("g-east-to-west-peering").inputs, {
    region: "us-east-1",
    vpcId: "g-east-foundation-vpc-id",
    peerRegion: "us-west-2",
    peerVpcId: "g-west-foundation-vpc-id",
  });
  assert.partialDeepStrictEqual(getResource("g-east-to-west-accepter").inputs, {
    region: "us-west-2",
    autoAccept: true,
  });
  assert.deepEqual(getResource("g-east-to-west-west-2-route").inputs, {
    region: "us-west-2",
    routeTableId: "g-west-foundation-us-west-2b-routes-id",
    destinationCidrBlock: "10.2.0.0/16",
    vpcPeeringConnectionId: "g-east-to-west-peering-id",
  });
  assertDependsOn("g-east-to-west-west-2-route", ["g-east-to-west-accepter"]);
  const routes = ofType("Route").filter(({ inputs }) => "vpcPeeringConnectionId" in inputs);
  const distinct = new Set(
    routes.map(({ inputs }) => JSON.stringify([inputs["routeTableId"], inputs["destinationCidrBlock"]])),
  );
  assert.deepEqual([routes.length, distinct.size], [18, 18]);
});

test("the order of regions.list does not affect the peering", async () => {
  const args = createEksArgs();
  const { list } = args.regions as { list: object[] };
  const reversed = await deploy(createEksArgs({ list: list.toReversed() }));
  for (const { name, inputs } of [...ofType("VpcPeeringConnection"), ...ofType("Route")]) {
    assert.deepEqual(reversed.getResource(name).inputs, inputs);
  }
});

test("names the buckets after the DNS name", () => {
  assert.deepEqual(
    ofType("Bucket")
      .map(({ inputs }) => inputs["bucket"])
      .sort(),
    ["orders-kit-home-arpa-east", "orders-kit-home-arpa-eu", "orders-kit-home-arpa-west"],
  );
});

test("stores the generated secret in each region, after its bucket and routes are ready", async () => {
  assert.partialDeepStrictEqual(getResource("g-eu-foundation-secret").inputs, {
    region: "eu-west-1",
    name: "quorumkit/orders-eu",
  });
  // Mocks receive a secret as a map with the value.
  const { value } = getResource("g-eu-foundation-secret-version").inputs["secretString"] as { value: string };
  assert.partialDeepStrictEqual(JSON.parse(value), {
    regionsSecret: "the-token",
    vpc: { id: "g-eu-foundation-vpc-id" },
    hostedZone: { id: "Z1", name: "kit.home.arpa" },
    backupRoleArn: "g-eu-writer-role-arn",
  });
  assertDependsOn("g-eu-foundation-secret-version", [
    "g-eu-lock",
    "g-eu-writer-policy",
    "g-eu-foundation-public-route",
  ]);
  assert.equal(result.regionsSecret && (await resolveOutput(result.regionsSecret)), "the-token");
});

test("uses regions.secret if the global stack has one", async () => {
  const program = await deploy(createEksArgs({ secret: regionsSecret }));
  assert.partialDeepStrictEqual(program.getResource("g-regions-secret").inputs, { given: { value: regionsSecret } });
});

test("protects what a running region needs, until its deletion protection is disabled", async () => {
  const names = [
    "g-eu-foundation-vpc",
    "g-eu-foundation-eu-west-1a-private-routing",
    "g-eu-foundation-secret",
    "g-eu-to-west-west-1-route",
  ];
  const others = ["g-regions-secret", "g-west-foundation-vpc", "g-east-to-west-peering"];
  for (const name of [...names, ...others]) assert.equal(getResource(name).protect, true, name);
  const program = await deploy(createEksArgs({}, [{}, {}, { eks: { deletionProtection: false } }]));
  assert.deepEqual(
    [...names, ...others].filter((name) => program.getResource(name).protect),
    others,
  );
});

test("creates no network for a region on an existing cluster", async () => {
  const program = await deploy(
    createEksArgs({}, [{}, {}, { platform: "existing", provider: "aws", backups: { bucket: "orders-eu" } }]),
  );
  assert.deepEqual(
    ofType("VpcPeeringConnection", program.resources).map(({ name }) => name),
    ["g-east-to-west-peering"],
  );
  assert.equal(ofType("Vpc", program.resources).length, 2);
});

test("rejects a domain from the examples, and a zone without EKS, before it creates anything", async () => {
  const changes = [{ endpoint: "https://west.example.com" }, { zones: ["us-east-1a", "us-east-1b", "us-east-1e"] }];
  assert.deepEqual(await getRejection(() => joinRegions("g", createEksArgs({}, changes), account), eksLookup()), [
    "regions.list[0].endpoint: west.example.com is in a reserved domain; want a domain that you control",
    "regions.list[1].zones: this AWS account cannot run EKS in us-east-1e; want three of us-east-1a, us-east-1b, us-east-1c",
  ]);
});
