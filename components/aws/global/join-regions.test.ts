import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { readClusterArgs } from "@quorumkit/schema";
import { resolveOutput } from "../../../test/engine/mocks.ts";
import type { StackArgs } from "../../plan/stack-file/stack-file.ts";
import { planKubernetes } from "../../targets/kubernetes/plan.ts";
import { expectedTags, getRejection, run, withZones } from "../testing/pulumi-mocks.ts";
import { checkAwsAccount } from "./account.ts";
import { joinRegions } from "./join-regions.ts";
import { planGlobal } from "./plan.ts";

const home = mkdtempSync(join(tmpdir(), "quorumkit-home-"));
after(() => {
  rmSync(home, { recursive: true });
});
const config = { "aws:region": "ap-south-1" };
const account = { config, env: { AWS_ACCESS_KEY_ID: "none" }, home };

const createRegion = (name: string, region: string, copyTo: string) => ({
  name,
  provider: "aws",
  machines: { region },
  exposure: "public",
  endpoint: `https://${name}.example.com`,
  domain: `${name}.internal.example.com`,
  backups: { bucket: `orders-${name}`, copyTo },
});
const list = [
  { ...createRegion("west", "us-west-2", "east"), role: "primary" },
  createRegion("east", "us-east-1", "west"),
  { ...createRegion("eu", "eu-west-1", "east"), backups: { bucket: "orders-eu" } },
];

/** `changes` has one entry per region, in order. */
function createArgs(changes: object[] = [], regions: object = {}): StackArgs {
  return {
    name: "orders",
    system: "coordinator",
    preset: "production",
    members: 3,
    backup: { storage: { type: "s3", bucket: "orders" } },
    target: { kind: "kubernetes" },
    regions: {
      mode: "standby",
      dns: { host: "orders.example.com", zoneId: "Z1" },
      list: list.map((region, index) => ({ ...region, ...changes[index] })),
      ...regions,
    },
  } as StackArgs;
}

const deploy = (args: StackArgs) => run(() => joinRegions("g", args, account));

function getProblems(args: StackArgs): string[] {
  const { value, errors } = readClusterArgs(args);
  assert.ok(value, JSON.stringify(errors));
  const planned = planGlobal(value);
  return [...planned.errors, ...planned.warnings].map(({ severity, path }) => `${severity} ${path}`);
}

test("derives buckets, replicas and records from the spec, without stack references or in-cluster resources", async () => {
  const secret = "0123456789abcdef".repeat(4);
  const { resources, getResource, result, assertDependsOn } = await deploy(
    createArgs([], { secret: pulumi.secret(secret) }),
  );
  const pick = (type: string, ...keys: string[]) =>
    resources
      .filter((resource) => resource.type.endsWith(`:${type}`))
      .map(({ inputs }) => keys.map((key) => JSON.stringify(inputs[key]).replaceAll('"', "")).join(" "))
      .sort();
  assert.deepEqual(pick("Bucket", "bucket", "region"), [
    "orders-east us-east-1",
    "orders-east-copy us-west-2",
    "orders-eu eu-west-1",
    "orders-west us-west-2",
    "orders-west-copy us-east-1",
  ]);
  assert.deepEqual(pick("BucketReplicationConfig", "bucket", "region"), [
    "orders-east us-east-1",
    "orders-west us-west-2",
  ]);
  assert.deepEqual(pick("Record", "setIdentifier", "latencyRoutingPolicies", "healthCheckId"), [
    "east [{region:us-east-1}] g-east-check-id",
    "eu [{region:eu-west-1}] g-eu-check-id",
    "west [{region:us-west-2}] g-west-check-id",
  ]);
  assert.deepEqual(
    new Set(resources.map(({ type }) => type.split(/[:/]/, 2).join(":"))),
    new Set(["quorumkit:aws", "quorumkit:cloud", "aws:s3", "aws:iam", "aws:route53", "aws:sns", "aws:cloudwatch"]),
  );
  assert.ok(!JSON.stringify(resources).includes(secret));
  assert.equal(getResource("g-west-east-reader-policy").inputs["role"], "g-east-writer-role");
  assert.match(String(getResource("g-west-east-reader-policy").inputs["policy"]), /orders-west-copy\/orders\/\*/);
  assert.deepEqual(getResource("g-fixed").inputs["values"], {
    "aws:region": "ap-south-1",
    "machines.region of west": "us-west-2",
    "machines.region of east": "us-east-1",
    "machines.region of eu": "eu-west-1",
  });
  assertDependsOn("g-west", ["g-fixed"]);
  assert.deepEqual(await resolveOutput(pulumi.output(result.backups["west"])), {
    bucket: "orders-west",
    copy: "orders-west-copy",
    alarmTopicArns: "g-west-failed-alarm-topic-arn g-west-late-alarm-topic-arn",
    roleArn: "g-west-writer-role-arn",
    podIdentity:
      'aws eks create-pod-identity-association --region us-west-2 --namespace orders --service-account orders --role-arn g-west-writer-role-arn --cluster-name "$CLUSTER"',
  });
});

test("passes the DNS timing of the spec to the records and health checks", async () => {
  const dns = { host: "orders.example.com", zoneId: "Z1", ttl: "45s", checkInterval: "30s", failureThreshold: 2 };
  const { getResource } = await deploy(createArgs([], { dns }));
  assert.equal(getResource("g-west-record").inputs["ttl"], 45);
  assert.partialDeepStrictEqual(getResource("g-west-check").inputs, { requestInterval: 30, failureThreshold: 2 });
});

test("creates no record for a witness, and gives a non-AWS region the nearest region's record and no bucket", async () => {
  const witness = await deploy(createArgs([{}, {}, { role: "witness", backups: {} }]));
  assert.deepEqual(
    witness.list.filter((line) => line.startsWith("g-eu")),
    [],
  );
  const dns = { host: "orders.example.com", zoneId: "Z1", nearest: { eu: "eu-central-1" } };
  const elsewhere = await deploy(createArgs([{}, {}, { provider: "gcp", machines: {} }], { dns }));
  assert.deepEqual(
    elsewhere.list.filter((line) => line.startsWith("g-eu")),
    ["g-eu-check HealthCheck", "g-eu-record Record"],
  );
  assert.deepEqual(elsewhere.getResource("g-eu-record").inputs["latencyRoutingPolicies"], [{ region: "eu-central-1" }]);
});

/** The regions of MAIF's GeographicLoadBalancer example. */
const located = [
  { location: { latitude: 39.0458, longitude: -76.6413 }, capacity: { requests: 1_000 } },
  { location: { latitude: 53.4084, longitude: -2.9916 }, capacity: { requests: 800 } },
  { location: { latitude: 1.3521, longitude: 103.8198 }, capacity: { requests: 600 } },
];
const readDns = { host: "orders.example.com", readHost: "read.orders.example.com", zoneId: "Z1" };

function createGeographicArgs(changes: object[], geographic: object = {}, more: object = {}): StackArgs {
  const regions = located.map((region, index) => ({ ...region, ...changes[index] }));
  const loadBalancer = { geographic: { enabled: true, ...geographic } };
  return { ...createArgs(regions, { dns: readDns }), loadBalancer, ...more };
}

test("geographic routing: locations and capacities become the geoproximity records of read_host only", async () => {
  const { resources, result } = await deploy(createGeographicArgs([]));
  const records = resources.filter(({ inputs }) => "setIdentifier" in inputs);
  const describe = ({
    inputs: { name, setIdentifier, geoproximityRoutingPolicy, healthCheckId },
  }: (typeof records)[0]) =>
    JSON.stringify([name, setIdentifier, healthCheckId, geoproximityRoutingPolicy]).replaceAll(/[^\w.:,-]/g, "");
  assert.deepEqual(records.map(describe).sort(), [
    "geoproximity.read.orders.example.com,east,g-east.read-check-id,bias:13,coordinates:latitude:53.41,longitude:-2.99",
    "geoproximity.read.orders.example.com,eu,g-eu.read-check-id,bias:0,coordinates:latitude:1.35,longitude:103.82",
    "geoproximity.read.orders.example.com,west,g-west.read-check-id,bias:23,coordinates:latitude:39.05,longitude:-76.64",
    "orders.example.com,east,g-east-check-id,null",
    "orders.example.com,eu,g-eu-check-id,null",
    "orders.example.com,west,g-west-check-id,null",
  ]);
  assert.equal(await resolveOutput(pulumi.output(result.readAddress)), "https://read.orders.example.com");
});

test("geographic routing omits witnesses and, with data_locality, regions that may not store every repository", () => {
  const listRouted = (args: StackArgs) =>
    Object.keys(planGlobal(readClusterArgs(args).value ?? assert.fail()).value?.records?.geoproximity ?? {});
  const witness = { role: "witness", backups: {}, location: undefined };
  assert.deepEqual(listRouted(createGeographicArgs([{}, {}, witness])), ["west", "east"]);
  const placement = { complianceData: "specific_region", specificRegions: ["west", "eu"] };
  const maif = (more: object) => ({ system: "maif", artifacts: { placement: { ...placement, ...more } } });
  const restricted = maif({ complianceRepositories: ["eu/*"] });
  assert.deepEqual(listRouted(createGeographicArgs([], {}, restricted)), ["west", "eu"]);
  assert.deepEqual(listRouted(createGeographicArgs([], { dataLocality: false }, restricted)), ["west", "east", "eu"]);
  assert.deepEqual(listRouted(createGeographicArgs([], {}, maif({}))), ["west", "east", "eu"]);
  assert.deepEqual(getProblems(createGeographicArgs([], {}, maif({ publicData: "on_premises" }))), [
    "error load_balancer.geographic.data_locality",
  ]);
  assert.deepEqual(getProblems(createGeographicArgs([{}, { location: { latitude: 39.05, longitude: -76.64 } }])), [
    "error regions.list[1].location",
  ]);
});

test("geographic routing without read_host warns and changes no record", () => {
  const enabled = readClusterArgs({ ...createArgs(located), loadBalancer: { geographic: { enabled: true } } });
  assert.match(enabled.warnings.map(({ message }) => message).join(), /no effect without regions.dns.read_host/);
  const [plan, plain] = [enabled, readClusterArgs(createArgs())].map(({ value }) => planGlobal(value ?? assert.fail()));
  assert.deepEqual(plan, plain);
});

test("standby: lets each region write its own marker, and only list the other data regions' buckets", async () => {
  const getGrants = async (args: StackArgs, region: string) =>
    (await deploy(args))
      .statements(`g-${region}-writer-policy`)
      .filter((statement) => /quorumkit-regions|orders-(?:east|eu)\b/.test(JSON.stringify(statement)));
  const write = {
    Effect: "Allow",
    Action: ["s3:PutObject"],
    Resource: ["arn:aws:s3:::orders-west/quorumkit-regions/orders/west"],
  };
  const listAll = (...buckets: string[]) => ({
    Effect: "Allow",
    Action: ["s3:ListBucket"],
    Resource: ["orders-west", ...buckets].map((bucket) => `arn:aws:s3:::${bucket}`),
  });
  const Condition = { StringLike: { "s3:prefix": ["quorumkit-regions/orders/*", "orders/*"] } };
  assert.deepEqual(await getGrants(createArgs(), "west"), [
    write,
    { ...listAll("orders-east", "orders-eu"), Condition },
  ]);
  const withWitness = createArgs([{}, {}, { role: "witness" }]);
  assert.deepEqual(await getGrants(withWitness, "west"), [write, { ...listAll("orders-east"), Condition }]);
  assert.doesNotMatch(JSON.stringify(await getGrants(withWitness, "eu")), /quorumkit-regions/);
  const atRoot = {
    ...createArgs([{}, {}, { backups: {} }]),
    backup: { storage: { type: "s3", bucket: "shared", prefix: "/" } },
  };
  assert.deepEqual(await getGrants(atRoot as StackArgs, "west"), [write, listAll("orders-east")]);
  assert.deepEqual(await getGrants(createArgs([], { mode: "stretched" }), "west"), []);
});

test("outputs the ID of the zone that it looks up", async () => {
  const args = createArgs([], { dns: { host: "orders.example.com", zone: "example.com" } });
  const { result } = await run(() => joinRegions("g", args, account), withZones({ zoneId: "Z2", name: "example.com" }));
  assert.equal(await resolveOutput(pulumi.output(result.zoneId)), "Z2");
});

test("creates nothing without a zone option, unless an earlier release created the zone", async () => {
  const args = createArgs([], { dns: { host: "orders.example.com" } });
  const deployWith = (...tagsOfZones: Record<string, string>[]) =>
    run(
      () => joinRegions("g", args, account).catch(String),
      withZones(...tagsOfZones.map((tags) => ({ zoneId: "ZMADE", name: "example.com", tags }))),
    );
  const requested = await deploy(
    createArgs([], { dns: { host: "a.example.com", zone: "example.com", createZone: true } }),
  );
  const ofAnotherStack = requested.getResource("g-zone").inputs["tags"] as Record<string, string>;
  for (const zones of [[], [{}], [ofAnotherStack]]) {
    const { result, list } = await deployWith(...zones);
    assert.match(
      result as string,
      /need a hosted zone.* set zone to the name of an existing public zone, such as example.com/,
    );
    assert.deepEqual(list, []);
  }
  assert.equal((await deployWith(expectedTags)).getResource("g-zone").importId, "ZMADE");
});

test("passes overrides to the component that owns the child", async () => {
  const tagged = { merge: { tags: { team: "shop" } } };
  const { getResource } = await deploy({ ...createArgs(), overrides: { check: tagged, bucket: tagged } });
  for (const name of ["g-eu-check", "g-eu-bucket"]) {
    assert.partialDeepStrictEqual(getResource(name).inputs["tags"], { team: "shop" });
  }
});

test("creates nothing and needs no account if no region is on AWS", async () => {
  const own = list.map(({ name }) => ({ provider: "on_premises", backups: { bucket: `orders-${name}` } }));
  const { list: program } = await run(() =>
    joinRegions("g", createArgs(own, { dns: undefined }), { config: {}, env: {}, home }),
  );
  assert.deepEqual(program, []);
});

test("reports an invalid configuration with the option's path", () => {
  assert.deepEqual(getProblems(createArgs()), []);
  const cases: [changes: object[], problems: string[]][] = [
    [[{ machines: {} }], ["error regions.list[0].machines.region"]],
    [[{ backups: { copyTo: "east" } }], ["error regions.list[0].backups.bucket"]],
    [[{ backups: { bucket: "a".repeat(59), copyTo: "east" } }], ["error regions.list[0].backups.bucket"]],
    [[{ backups: { bucket: "orders-s3alias", copyTo: "east" } }], ["error regions.list[0].backups.bucket"]],
    [[{}, {}, { backups: { bucket: "orders-west-copy" } }], ["error regions.list[0].backups.bucket"]],
    [[{}, { endpoint: "https://east.internal" }], ["error regions.list[1].endpoint"]],
    [[{}, { exposure: "private" }], ["warning regions.list[1].exposure"]],
    [[{}, {}, { machines: { region: "us-east-1" } }], ["error regions.dns.nearest.eu"]],
    [
      [{}, {}, { provider: "azure", backups: { bucket: "orders-eu", copyTo: "east" } }],
      ["error regions.dns.nearest.eu", "warning regions.list[2].backups.copy_to"],
    ],
  ];
  for (const [changes, problems] of cases) assert.deepEqual(getProblems(createArgs(changes)), problems);
});

test("rejects settings that the health checks cannot pass, unless the checks are overridden", async () => {
  const args = {
    ...createArgs(),
    loadBalancer: { tls: { minVersion: "TLSv1.3", verifyPeer: true, caFile: "/ca.pem" } },
    target: { kind: "kubernetes", kubernetes: { networkPolicies: { clientNetworks: ["203.0.113.0/24"] } } },
  } as StackArgs;
  const errors = await getRejection(() => joinRegions("g", args, account));
  assert.deepEqual(
    errors.map((line) => line.split(":")[0]),
    [
      "load_balancer.tls.min_version",
      "load_balancer.tls.verify_peer",
      "target.kubernetes.network_policies.client_networks",
    ],
  );
  const { getResource } = await deploy({ ...args, overrides: { check: { merge: { port: 8443 } } } });
  assert.equal(getResource("g-west-check").inputs["port"], 8443);
});

test("a region's stack warns about the same settings, and stays deployable", () => {
  const networks = list.map((_, index) => ({ networks: [`10.${index + 1}.0.0/16`] }));
  const args = createArgs(networks, { here: "east", secret: "0123456789abcdef".repeat(4) });
  const { errors, warnings } = planKubernetes({ ...args, loadBalancer: { tls: { minVersion: "TLSv1.3" } } });
  assert.deepEqual(errors, []);
  assert.match(warnings.map(({ message }) => message).join(), /min_version is TLSv1.3, which Route 53 health checkers/);
});

test("rejects a secret value that would be published in a DNS record", async () => {
  const args = createArgs([{ endpoint: pulumi.secret("https://west.example.com") }]);
  assert.match(
    (await getRejection(() => joinRegions("g", args, account))).join(),
    /^regions.list.0.endpoint: .*must be a plain value/,
  );
});

test("lists the missing account settings before creating anything", async () => {
  const [region, credentials] = await getRejection(() => joinRegions("g", createArgs(), { config: {}, env: {}, home }));
  assert.match(region ?? "", /^aws:region: .*pulumi config set aws:region us-west-2$/);
  assert.match(credentials ?? "", /^aws:profile: no AWS credentials were found.*AWS_ACCESS_KEY_ID/);
});

test("finds credentials in environment variables, settings and files", () => {
  const other = join(home, "other");
  mkdirSync(join(other, ".aws"), { recursive: true });
  writeFileSync(join(other, ".aws", "config"), "");
  const count = (changes: object) => checkAwsAccount({ config, env: {}, home, ...changes }).length;
  assert.equal(count({ env: { AWS_ACCESS_KEY_ID: "", AWS_PROFILE: "in-no-file" } }), 1);
  assert.equal(count({ env: { AWS_WEB_IDENTITY_TOKEN_FILE: "/token" } }), 0);
  assert.equal(count({ config: { ...config, "aws:skipMetadataApiCheck": "false" } }), 0);
  assert.equal(count({ home: other }), 0);
});
