import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterSpecSchema, readClusterSpec } from "../cluster-spec.ts";
import { readNodeConfig } from "../node-config.ts";
import { layer } from "./maps.ts";
import { describeProblem } from "./problems.ts";
import { cpuQuantity, cron, isTime } from "./string-formats.ts";
import { listOptions } from "./walk.ts";

const read = (config: Record<string, unknown>) =>
  readNodeConfig(layer({ system: "coordinator", node: { id: "node-1" } }, config));
const errorMessages = (config: Record<string, unknown>) =>
  read(config).errors.map((problem) => `${problem.path}: ${describeProblem(problem)}`);

test("explains the CIDR format if given a plain address", () => {
  assert.deepEqual(errorMessages({ security: { client_networks: ["10.0.0.7"] } }), [
    'security.client_networks[0]: client_networks[0] must be a network in CIDR notation (/32 for one address), for example 10.0.0.0/8 or 10.0.0.7/32, got "10.0.0.7"',
  ]);
});

test("a timestamp must be a date or include a zone", () => {
  const key = { name: "billing", key_hash: "a".repeat(64), permissions: ["worker"] };
  const expiring = (time: string) => errorMessages({ security: { api_keys: [{ ...key, expires_at: time }] } });
  assert.deepEqual(["2027-06-30", "2027-06-30T12:00:00Z", "2027-06-30T12:00:00.5+02:00"].flatMap(expiring), []);
  assert.deepEqual(expiring("2027-06-30T12:00:00"), [
    'security.api_keys[0].expires_at: expires_at must be a date, or a time with a time zone, for example 2027-12-31 or 2027-12-31T23:59:59Z, got "2027-06-30T12:00:00"',
  ]);
  assert.equal(expiring("2027-02-30").length, 1);
  const times = listOptions(clusterSpecSchema).filter(({ schema }) => isTime(schema));
  assert.deepEqual(
    times.map(({ path }) => path.join(".")),
    ["security.apiKeys.[].expiresAt", "restore.at", "restore.versionsAt"],
  );
});

test("cores-as-number: a numeric core count equals its string form", () => {
  const config = (requests: unknown, limits: unknown) =>
    read({ resources: { requests: { cpu: requests }, limits: { cpu: limits } } });
  assert.equal(config(0.25, 2).value?.resources.requests.cpu, "0.25");
  assert.deepEqual(config(0.25, 2), config("0.25", "2"));
  assert.deepEqual(
    config(2, "500m").errors.map(({ rule }) => rule),
    ["requests-within-limits"],
  );
  assert.deepEqual(
    [0, 0.1 + 0.2, 1e-7, ".5", -1, Infinity, "2 cores", true].map((cores) => cpuQuantity().safeParse(cores).data),
    ["0", "0.3", "0", ".5", undefined, undefined, undefined, undefined],
  );
});

test("cores-as-number: default requests are lowered to the limits", () => {
  const limits = { cpu: 0.25, memory: "512Mi" };
  const requests = { cpu: "0.25", memory: "512Mi", storage: "50Gi" };
  assert.deepEqual(read({ resources: { limits } }).value?.resources.requests, requests);
  assert.equal(read({ resources: { limits: { cpu: 2 } } }).value?.resources.requests.cpu, "1");
  const { value } = readClusterSpec({
    name: "a",
    system: "coordinator",
    resources: { limits },
    model_servers: { limits },
  });
  assert.deepEqual([value?.resources.requests, value?.modelServers.requests], [requests, requests]);
});

test("cores-as-number: other numbers in string options must be quoted, because they may have lost digits", () => {
  assert.deepEqual(
    errorMessages({ node: { rack: 7 }, inference: { model_server: { environment: { OLLAMA_DEBUG: 1 } } } }),
    [
      "node.rack: rack must be a string: put it in quotes, for example rack-1, got 7",
      'inference.model_server.environment.OLLAMA_DEBUG: OLLAMA_DEBUG must be a string: put it in quotes, for example "4", got 1',
    ],
  );
});

test("lists the units for a size or duration without a valid one", () => {
  assert.deepEqual(errorMessages({ api: { drain_timeout: 30 }, resources: { limits: { memory: "512M" } } }), [
    "api.drain_timeout: drain_timeout must be a duration with a unit (ms, s, m, h, d or w) between 0ms and 10m0s, got 30",
    'resources.limits.memory: memory must be a size with a unit (B, KB, MB, GB, TB, Ki, Mi, Gi or Ti) between 128Mi and 64Ti, got "512M"',
  ]);
});

test("lists the allowed characters for a node label's value and name", () => {
  assert.deepEqual(errorMessages({ node: { labels: { ownerName: "O'Brien & Söhne", "cost centre": "a" } } }), [
    `node.labels.ownerName: ownerName must be a label value: up to 63 letters (A to Z) and digits, with . _ - inside, for example team-a, got "O'Brien & Söhne"`,
    'node.labels.cost centre: a key of labels must be a label name: up to 63 letters (A to Z) and digits, with . _ / - inside, for example disk, got "cost centre"',
  ]);
});

test("a schedule accepts day and month names in any case, and lists of them", () => {
  const accepted = ["0 2 * * sun", "0 2 * * MON,WED,FRI", "0 2 1 Jan-Jun *", "*/5  2 * * 1-5", "@annually"];
  const rejected = ["0 2 * *", "0 0 2 * * *", "0 2 * * SUNDAY", "daily"];
  assert.deepEqual(
    [...accepted, ...rejected].filter((text) => cron().safeParse(text).success),
    accepted,
  );
});

test("accepts the accounts and limits that systemd accepts", () => {
  const rejected = (systemd: object) =>
    readClusterSpec({ name: "a", system: "coordinator", target: { single_node: { systemd } } }).errors.length;
  const accepted = [{ service_user: "svc_orders" }, { memory_max: "1.5G" }, { memory_max: "80%" }];
  assert.deepEqual(accepted.map(rejected), [0, 0, 0]);
  assert.deepEqual([{ service_user: "1st" }, { memory_max: "120%" }].map(rejected), [1, 1]);
});
