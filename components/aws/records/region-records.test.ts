import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { resolveOutput } from "../../../test/engine/mocks.ts";
import { expectedTags, getRejection, type Lookup, run, withZones } from "../testing/pulumi-mocks.ts";
import { RegionRecords, type RegionRecordsArgs } from "./region-records.ts";
import { getZoneId } from "./zone.ts";

const west = { name: "west", region: "us-west-2", endpoint: "https://west.example.com" };
const east = { name: "east", region: "us-east-1", endpoint: "https://east.example.com" };
const args: RegionRecordsArgs = { host: "orders.example.com", mode: "standby", regions: [west, east] };
const deploy = (changes: Partial<RegionRecordsArgs>, lookup?: Lookup) =>
  run(() => new RegionRecords("r", { ...args, ...changes }), lookup);
const companyZone = { zoneId: "ZCOMPANY", name: "example.com" };

test("standby: gives each record a health check that tests whether its region is the primary", async () => {
  const { list, getResource, result } = await deploy({ zoneId: pulumi.output("ZGIVEN") });
  assert.deepEqual(list, [
    "r RegionRecords",
    "r-east-check HealthCheck",
    "r-east-record Record",
    "r-west-check HealthCheck",
    "r-west-record Record",
  ]);
  for (const { name, region } of [west, east]) {
    assert.deepEqual(getResource(`r-${name}-check`).inputs, {
      type: "HTTPS",
      fqdn: `${name}.example.com`,
      port: 443,
      enableSni: true,
      resourcePath: "/api/v1/regions/primary",
      requestInterval: 10,
      failureThreshold: 3,
      tags: { ...expectedTags, Name: `orders.example.com in ${name}` },
    });
    assert.deepEqual(getResource(`r-${name}-record`).inputs, {
      zoneId: "ZGIVEN",
      name: "orders.example.com",
      type: "CNAME",
      ttl: 30,
      records: [`${name}.example.com`],
      setIdentifier: name,
      latencyRoutingPolicies: [{ region }],
      healthCheckId: `r-${name}-check-id`,
    });
  }
  assert.equal(await resolveOutput(result.address), "https://orders.example.com");
});

test("the health check and the address keep the path of an endpoint", async () => {
  const { getResource, result } = await deploy({
    zoneId: "Z1",
    regions: [{ ...west, endpoint: "https://west.example.com/orders/" }],
  });
  assert.equal(getResource("r-west-check").inputs["resourcePath"], "/orders/api/v1/regions/primary");
  assert.equal(await resolveOutput(result.address), "https://orders.example.com/orders");
});

test("stretched: checks whether a region can serve reads, at the configured endpoint and interval", async () => {
  const regions = [{ ...west, endpoint: "http://west.example.com:8080" }];
  const { getResource, result } = await deploy({
    zoneId: "Z1",
    mode: "stretched",
    regions,
    ttl: "1m",
    checkInterval: "30s",
    failureThreshold: 1,
  });
  assert.partialDeepStrictEqual(getResource("r-west-check").inputs, {
    type: "HTTP",
    port: 8080,
    enableSni: false,
    resourcePath: "/api/v1/regions/readable",
    requestInterval: 30,
    failureThreshold: 1,
  });
  assert.equal(getResource("r-west-record").inputs["ttl"], 60);
  assert.equal(await resolveOutput(result.address), "http://orders.example.com:8080");
});

const readHost = "read.orders.example.com";
const geoproximity = { west: { latitude: 45.8399, longitude: -119.7006 }, east: { latitude: -0.001, longitude: -180 } };

test("readHost: adds latency records with their own checks behind an alias, and leaves those of host unchanged", async () => {
  const before = await deploy({ zoneId: "Z1" });
  const { list, getResource, assertDependsOn, result } = await deploy({ zoneId: "Z1", readHost });
  for (const { name, inputs } of before.resources.filter(({ name }) => name !== "r"))
    assert.deepEqual(getResource(name).inputs, inputs);
  assert.deepEqual(
    list.filter((line) => !before.list.includes(line)),
    [
      "r-east.latency-record Record",
      "r-east.read-check HealthCheck",
      "r-read-alias Record",
      "r-west.latency-record Record",
      "r-west.read-check HealthCheck",
    ],
  );
  assert.partialDeepStrictEqual(getResource("r-east.read-check").inputs, {
    fqdn: "east.example.com",
    resourcePath: "/api/v1/regions/fresh",
  });
  assert.deepEqual(getResource("r-east.latency-record").inputs, {
    ...getResource("r-east-record").inputs,
    name: `latency.${readHost}`,
    healthCheckId: "r-east.read-check-id",
  });
  assert.deepEqual(getResource("r-read-alias").inputs, {
    zoneId: "Z1",
    name: readHost,
    type: "CNAME",
    aliases: [{ name: `latency.${readHost}`, zoneId: "Z1", evaluateTargetHealth: false }],
  });
  assertDependsOn("r-read-alias", ["r-east.latency-record", "r-west.latency-record"]);
  assert.equal(await resolveOutput(pulumi.output(result.readAddress)), `https://${readHost}`);
});

test("geoproximity: rounds the coordinates, caps the bias, and reuses the checks of a stretched cluster", async () => {
  const { list, getResource } = await deploy({
    zoneId: "Z1",
    mode: "stretched",
    readHost,
    geoproximity: { west: { ...geoproximity.west, capacity: 1e9 }, east: { ...geoproximity.east, capacity: 1 } },
  });
  assert.deepEqual(
    ["west", "east"].map((name) => getResource(`r-${name}.geoproximity-record`).inputs["geoproximityRoutingPolicy"]),
    [
      { coordinates: [{ latitude: "45.84", longitude: "-119.70" }], bias: 99 },
      { coordinates: [{ latitude: "0.00", longitude: "-180.00" }], bias: 0 },
    ],
  );
  assert.equal(getResource("r-west.geoproximity-record").inputs["healthCheckId"], "r-west-check-id");
  assert.equal(list.filter((line) => line.endsWith("HealthCheck")).length, 2);
});

test("rejects a read name or locations that Route 53 cannot route", async () => {
  const many = Array.from({ length: 31 }, (_, latitude) => [`r${latitude}`, { latitude, longitude: 0 }] as const);
  const cases: [changes: object, error: RegExp][] = [
    [{ readHost: "orders.example.com" }, /^readHost: its records would conflict with those of orders.example.com/],
    [{ readHost: "west.example.com" }, /^readHost: its records would conflict with those of west.example.com/],
    [{ readHost, host: `latency.${readHost}`, zone: "example.com" }, /^readHost: its records would conflict/],
    [{ readHost: "read.example.org" }, /^readHost: read.example.org is not below example.com/],
    [{ readHost: `${"a.".repeat(115)}example.com` }, /^readHost: .* is longer than 253 characters/],
    [{ geoproximity }, /^geoproximity: geoproximity routing applies only to readHost/],
    [{ readHost, geoproximity: {} }, /would have 0 geoproximity records/],
    [{ readHost, geoproximity: Object.fromEntries(many) }, /would have 31 geoproximity records; want between 1 and 30/],
    [{ readHost, geoproximity: { mars: geoproximity.west } }, /^geoproximity.mars: no region is named mars/],
    [{ readHost, geoproximity: { west: { latitude: 91, longitude: 0 } } }, /^geoproximity.west.latitude: /],
  ];
  for (const [changes, error] of cases)
    assert.match((await getRejection(() => new RegionRecords("r", { ...args, ...changes }))).join(), error);
});

test("looks up a named zone and creates none", async () => {
  const { list, getResource, result } = await deploy({ zone: "example.com" }, withZones(companyZone));
  assert.ok(!list.includes("r-zone Zone"));
  assert.equal(getResource("r-west-record").inputs["zoneId"], "ZCOMPANY");
  assert.deepEqual(await resolveOutput(pulumi.all([result.zoneId, result.nameServers])), ["ZCOMPANY", []]);
});

test("creates a zone on request, protects it and enables accelerated recovery", async () => {
  const { getResource, result } = await deploy({ host: "a.orders.example.com", zone: "example.com", createZone: true });
  assert.partialDeepStrictEqual(getResource("r-zone"), {
    protect: true,
    importId: "",
    inputs: { name: "example.com", enableAcceleratedRecovery: true, tags: expectedTags },
  });
  assert.equal(getResource("r-west-record").inputs["zoneId"], "ZMADE");
  assert.deepEqual(await resolveOutput(result.nameServers), ["ns.example.net"]);
});

test("a new zone gets a CAA record only if ACM issues the certificates", async () => {
  const options = { host: "a.orders.example.com", zone: "example.com", createZone: true };
  const { getResource } = await deploy({ ...options, certificate: "acm" });
  const record = { zoneId: "ZMADE", name: "example.com", type: "CAA", records: ['0 issue "amazon.com"'] };
  assert.partialDeepStrictEqual(getResource("r-caa").inputs, record);
  assert.doesNotMatch((await deploy({ ...options, certificate: "kit" })).list.join(), /caa/);
});

test("keeps a zone that an earlier release created implicitly, with the same name and inputs", async () => {
  const implicit = { zoneId: "ZMADE", name: "example.com", tags: expectedTags };
  const { getResource, result } = await deploy({}, withZones(companyZone, implicit));
  const { protect, importId, inputs } = getResource("r-zone");
  assert.deepEqual([protect, importId], [true, "ZMADE"]);
  assert.deepEqual(inputs, {
    name: "example.com",
    comment: "Managed by Pulumi",
    enableAcceleratedRecovery: true,
    tags: expectedTags,
  });
  assert.equal(getResource("r-west-record").inputs["zoneId"], "ZMADE");
  assert.deepEqual(await resolveOutput(result.nameServers), ["ns.example.net"]);
});

test("getZoneId uses a given ID, and otherwise looks up the zone", async () => {
  const find = async (options: object) =>
    (await run(() => resolveOutput(getZoneId({ host: args.host, ...options })), withZones(companyZone))).result;
  assert.equal(await find({ zone: "example.com", zoneId: "Z1" }), "Z1");
  assert.equal(await find({ zone: "example.com", createZone: true }), "ZCOMPANY");
});

test("rejects a public suffix, a zone that does not contain the host, and conflicting zone options", async () => {
  const cases: [changes: object, error: RegExp][] = [
    [{ host: "orders.co.uk" }, /^host: orders.co.uk is a zone apex/],
    [{ host: "api.orders.co.uk", zone: "co.uk" }, /^zone: co.uk is a public suffix; want a domain that you own/],
    [{ host: "api.orders.com.au", zone: "com.au", createZone: true }, /^zone: com.au is a public suffix/],
    [{ zone: "com" }, /^zone: zone must be a lower-case domain name/],
    [{ zone: "orders.example.com" }, /^host: orders.example.com is a zone apex/],
    [{ zone: "ample.com" }, /^zone: orders.example.com is not in the zone ample.com; want a parent domain/],
    [{ createZone: true }, /^zone: create_zone requires the name of the zone/],
    [{ createZone: true, zone: "example.com", zoneId: "Z1" }, /^createZone: zone_id names a zone that already exists/],
  ];
  for (const [changes, error] of cases)
    assert.match((await getRejection(() => new RegionRecords("r", { ...args, ...changes }))).join(), error);
});

test("reports invalid args with a fix", async () => {
  const getErrors = (changes: object) => getRejection(() => new RegionRecords("r", { ...args, ...changes }));
  const second = (changes: object) => getErrors({ regions: [west, { ...east, ...changes }] });
  assert.deepEqual(await getErrors({ ttl: "5m" }), ["ttl: ttl must be between 1s and 1m0s, got 5m"]);
  assert.deepEqual(await getErrors({ host: "example.com" }), [
    "host: example.com is a zone apex, which cannot have a CNAME record; want a subdomain such as api.example.com",
  ]);
  assert.deepEqual(await second({ name: "west", region: "us-west-2", endpoint: "https://orders.example.com" }), [
    "regions[1].name: two regions are named west; want a unique name",
    "regions[1].region: Route 53 allows only one latency record for us-west-2, and west would be the second; want a different region",
    "regions[1].endpoint: a health check of orders.example.com could reach a different region; want a host name that resolves only to west",
  ]);
  for (const host of ["192.0.2.1", "east.internal", "east"]) {
    assert.match((await second({ endpoint: `https://${host}` })).join(), /want a public host name$/);
  }
  assert.match((await second({ endpoint: "https://east.example.com:8443" })).join(), /scheme and port of the first/);
});
