// oxlint-disable typescript/no-deprecated -- deletesData must keep working.
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { test } from "node:test";
import { clusterSpecSchema, readClusterArgsLeniently } from "./cluster-spec.ts";
import { type FoundImpact, listNodeImpacts, listSpecImpacts } from "./impacts.ts";
import { toImpacts } from "./kit/impact.ts";
import { layer } from "./kit/maps.ts";
import { wirePath } from "./kit/naming.ts";
import type { TargetKind } from "./kit/option.ts";
import { findDetails, listOptions, listSections, rangeOf, typeOf, unwrap } from "./kit/walk.ts";
import { nodeConfigSchema, readNodeConfigLeniently } from "./node-config.ts";
import { workloads } from "./workloads/index.ts";

const options = [...listOptions(clusterSpecSchema), ...listOptions(nodeConfigSchema)];

/** Changes one option of a three-member cluster. */
function change(option: string, from: unknown, to: unknown, rest: Record<string, unknown> = {}): FoundImpact[] {
  const system = workloads.find(({ name }) => option.startsWith(`${name}.`))?.system.name ?? "coordinator";
  const kind: TargetKind = /^(?:target|load_balancer|monitoring|observability|regions)\./.test(option)
    ? "kubernetes"
    : "local-cluster";
  const [before, after] = [from, to].map((value) => {
    const setting = option.split(".").reduceRight((inner, key) => ({ [key]: inner }), value) as Record<string, unknown>;
    return readClusterArgsLeniently(layer({ name: "shop", system, members: 3 }, rest, setting), kind);
  });
  assert.ok(before && after);
  assert.notDeepEqual(before, after, `the test's values for ${option} are valid`);
  return listSpecImpacts(before, after);
}

test("every field of a section is an option, which must declare its impact, or a section", () => {
  const sections = [...listSections(clusterSpecSchema), ...listSections(nodeConfigSchema)];
  const known = new Set<unknown>(sections.map(({ schema }) => schema));
  const undeclared = sections.flatMap(({ path, schema }) =>
    Object.entries<typeof schema>(schema.shape)
      .filter(([, field]) => findDetails(field)?.impact === undefined && !known.has(unwrap(field)))
      .map(([name]) => wirePath([...path, name])),
  );
  assert.deepEqual(undeclared, []);
});

test("a field of a list entry has an impact only if the entries have names, and `list` only if the list has one", () => {
  for (const { path, details } of options.filter((option) => /\[\]|\*/.test(option.path.join()))) {
    const list = options.find((outer) => outer.path.join() === path.slice(0, path.lastIndexOf("[]")).join())?.details;
    if (details.impact === "list") assert.notDeepEqual(toImpacts(list?.impact ?? "none"), [], wirePath(path));
    else if (details.impact !== "none") assert.ok(list?.entries, wirePath(path));
  }
});

const allFeatures = { backup: { enabled: true }, recovery: { enabled: true }, monitoring: { log_file: "/log" } };

test("a limit whose lowering deletes data has no impact if it is raised, and still declares deletesData", () => {
  const limits = listOptions(clusterSpecSchema).filter(
    ({ path, schema, details }) =>
      details.deletesData?.when === "lowered" && !path.includes("[]") && typeOf(schema) !== "size",
  );
  assert.ok(limits.length > 15);
  for (const { path, schema, details } of limits) {
    const option = wirePath(path);
    const { min, max } = rangeOf(schema) ?? {};
    const [high, low] = typeOf(schema) === "duration" ? [max, min] : [max, min].map(Number);
    const reason = `${option} is lowered, which deletes ${details.deletesData?.what}.`;
    assert.deepEqual(change(option, high, low, allFeatures)[0], { kind: "deletes-data", reason });
    assert.deepEqual(change(option, low, high, allFeatures), [], option);
  }
});

const deletes = "deletes-data";
const revokes = "revokes-access";
const weakens = "weakens-protection";
const warns = "depends-on-data";
const text = "0123456789abcdefghij";
const key = (fields: object = {}) => [{ name: "ci", permissions: ["readonly"], ...fields }];
const rule = (tags: string, keep: object, fields: object = {}) => ({
  repositories: ["*"],
  tags: [tags],
  ...keep,
  ...fields,
});
const last = (count: number, tags = "*", fields: object = {}) => rule(tags, { keep_last: count }, fields);
const immutable = (...tags: string[]) => [{ repositories: ["*"], tags }];
const upstream = (fields: object = {}) => [{ registry: "one.test", ...fields }];
const quota = (max_size: string, repository = "a/*") => [{ repositories: [repository], max_size }];
const retention = { artifacts: { retention: { tags: [last(2, "v*")] } } };
const backups = { backup: { enabled: true } };
const retainIn = (repository: string) => ({
  artifacts: { retention: { tags: [last(2, "*", { repositories: [repository] })] } },
});
const grape = { system: "grape" };
const embedding = { vectors: { embedding: { url: "http://a.test", model: "a" } } };
const backend = (fields: object = {}) => [{ name: "gpu", url: "http://a.test", ...fields }];
const alias = (name: string, ...models: string[]) => [{ name, models }];
const preload = { inference: { preload: ["tiny"] } };
const managed = { inference: { model_server: { managed: true } } };
const role = (...permissions: string[]) => [{ name: "readonly", permissions }];

/** The option, two values, the impacts of the change, those of the reverse change, and the rest of the spec. */
const cases: [string, unknown, unknown, string[], string[], Record<string, unknown>?][] = [
  ["security.api_keys", key(), [...key(), ...key({ name: "web" })], [], [revokes]],
  ["security.api_keys", key({ key: text }), key({ key: `${text}2` }), [revokes], [revokes]],
  ["security.api_keys", key({ key: text }), key({ key_hash: hash("sha256", text) }), [], []],
  ["security.api_keys", key({ key_hash: "a".repeat(64) }), key({ key_hash: "a".repeat(64), name: "web" }), [], []],
  ["security.api_keys", key(), key({ permissions: ["admin"] }), [weakens], [revokes]],
  ["security.api_keys", key(), key({ permissions: ["read"] }), [], []],
  ["security.api_keys", key(), key({ expires_at: "2020-01-01" }), [revokes], [weakens]],
  ["security.api_keys", key(), key({ quotas: { tokens_per_day: 0 } }), [revokes], [], { system: "ollamamax" }],
  ["security.api_keys", key(), key({ inference: { models: ["*"] } }), [], [], { system: "ollamamax" }],
  [
    "security.api_keys",
    key({ repositories: ["a/*"] }),
    key({ repositories: ["a/b"] }),
    [revokes],
    [weakens],
    { system: "maif" },
  ],
  [
    "security.api_keys",
    key({ ip_allowlist: ["10.0.0.0/8"] }),
    key({ ip_allowlist: ["10.1.0.0/16"] }),
    [revokes],
    [weakens],
  ],
  [
    "security.api_keys",
    key({ collections: ["a"], key_value_prefixes: ["a/"] }),
    key({ collections: ["a"] }),
    [revokes],
    [weakens],
  ],
  ["security.rbac.roles", role("*"), role("read"), [revokes], [weakens], { security: { api_keys: key() } }],
  ["security.rbac.roles", undefined, role("read"), [], [], { security: { api_keys: key() } }],
  ["security.auth.enabled", false, true, [revokes], [weakens]],
  ["security.auth.providers", [{ type: "jwt" }], [{ type: "jwt", issuer: "a" }], [revokes], [weakens]],
  ["security.auth.providers", [], [{ type: "api_key" }], [], []],
  ["security.client_networks", [], ["10.0.0.0/8"], [revokes], [weakens]],
  ["api.tls.enabled", false, true, [revokes], [revokes, weakens]],
  ["api.tls.verify_peer", false, true, [revokes], [weakens], { api: { tls: { enabled: true } } }],
  ["api.tls_port", undefined, 8443, [], [], { api: { tls: { enabled: true } } }],
  [
    "api.host",
    "127.0.0.1",
    "0.0.0.0",
    [weakens],
    [revokes],
    { security: { auth: { enabled: true } }, api: { tls: { enabled: true } } },
  ],
  ["backup.enabled", true, false, [weakens], [warns]],
  ["recovery.enabled", true, false, [weakens], [warns]],
  ["artifacts.garbage_collection.enabled", true, false, [], [deletes]],
  ["observability.prometheus.enabled", true, false, [weakens], [warns]],
  ["monitoring.log_file", undefined, "/log", [warns], []],
  ["consensus.quota", "8Gi", undefined, [revokes], []],
  ["artifacts.public_repositories", ["a"], [], [revokes], [weakens], { security: { auth: { enabled: true } } }],
  ["backup.storage.encryption", true, false, [weakens], [], backups],
  ["backup.schedule", "0 2 * * *", "30 3 * * *", [], [], backups],
  ["backup.retention", "7d", "168h", [], [], backups],
  ["backup.keep.minimum", 5, undefined, [deletes], [], backups],
  ["members", 5, 3, [weakens], []],
  ["tasks.key_value.max_value_size", "1Mi", "1Ki", [revokes], [], { system: "maif" }],
  ["tasks.max_payload_size", "1Mi", "1Ki", [], [], { system: "maif" }],
  ["vectors.replication_factor", undefined, 3, [], []],
  ["vectors.replication_factor", undefined, 2, [deletes, weakens], []],
  ["artifacts.garbage_collection.undelete_window", undefined, "7d", [], [deletes]],
  ["artifacts.retention.max_age", "30d", undefined, [], [deletes]],
  ["artifacts.retention.max_age", "30d", undefined, [deletes], [deletes], retention],
  ["artifacts.retention.tags", [last(20)], [last(50)], [], [deletes]],
  ["artifacts.retention.tags", [last(1)], undefined, [], [deletes]],
  ["artifacts.retention.tags", [last(1), last(5)], [last(1)], [deletes], []],
  ["artifacts.retention.tags", [last(1), last(5)], [last(5), last(1)], [], []],
  ["artifacts.retention.tags", [last(1, "a-*"), last(5, "b-*")], [last(1, "a-*")], [], [deletes]],
  ["artifacts.retention.tags", [last(5)], [last(5, "pr-*")], [], [deletes]],
  ["artifacts.retention.tags", [last(5)], [last(5, "*", { except: ["v*"] })], [], [deletes]],
  ["artifacts.retention.tags", [last(5)], [rule("*", { keep_pushed_within: "1d" })], [deletes], [deletes]],
  ["artifacts.immutable_tags", immutable("v*"), immutable("v*", "rc*"), [], [weakens], retention],
  ["artifacts.immutable_tags", immutable("v1*"), immutable("v*"), [], [deletes, weakens], retention],
  ["artifacts.quotas", quota("100Gi"), quota("1Mi"), [revokes], []],
  ["artifacts.quotas", quota("1Gi"), quota("1Gi", "*"), [revokes], []],
  ["artifacts.upstreams", upstream(), upstream({ keep_pulled_within: "60s" }), [deletes], []],
  ["artifacts.upstreams", upstream({ keep_deleted_tags: true }), upstream(), [deletes], []],
  ["artifacts.upstreams", upstream({ ecr_region: "us-east-1" }), upstream(), [revokes], []],
  ["artifacts.upstreams", upstream({ proxy_url: "http://proxy.test:3128" }), upstream(), [revokes], []],
  ["artifacts.upstreams", upstream(), upstream({ unprefixed_repositories: ["acme/*"] }), [deletes], [revokes]],
  ["artifacts.upstreams", upstream({ unprefixed_repositories: ["acme/*"] }), [], [revokes], [deletes, warns]],
  ["artifacts.upstreams", upstream(), [], [deletes, revokes], [warns], retention],
  ["artifacts.upstreams", upstream(), [], [revokes], [warns], retainIn("team/*")],
  ["artifacts.upstreams", upstream(), [], [deletes, revokes], [revokes], retainIn("one.test/app")],
  ["artifacts.external_url", undefined, "https://registry.test", [revokes], [revokes]],
  ["artifacts.storage.s3.access_key_id", "id", undefined, [revokes], [], { artifacts: { storage: { backend: "s3" } } }],
  ["vectors.embedding.model", "a", "b", [revokes], [revokes], embedding],
  ["vectors.embedding.api_key", text, undefined, [revokes], [], embedding],
  ["vectors.embedding.api_key", text, `${text}2`, [], [], embedding],
  ["vectors.embedding.url", "http://a.test", "http://b.test", [warns], [warns]],
  ["vectors.embedding", undefined, { url: "http://a.test", model: "a" }, [], [revokes, revokes]],
  ["inference.backends", backend({ api_key: text }), backend(), [revokes], []],
  ["inference.backends", backend(), backend({ url: "http://b.test" }), [warns], [warns]],
  ["inference.aliases", [], alias("chat", "a"), [warns], [revokes], preload],
  ["inference.aliases", [], alias("Tiny:latest", "a"), [deletes], [revokes], preload],
  ["inference.aliases", [], alias("tiny", "tiny", "a"), [warns], [revokes], preload],
  ["inference.aliases", alias("chat", "a", "b"), alias("chat", "b", "a"), [warns], [warns]],
  ["inference.model_server.environment", {}, { OLLAMA_MODELS: "/models" }, [deletes], [deletes], managed],
  ["inference.model_server.environment", {}, { OLLAMA_DEBUG: "1" }, [], [], managed],
  ["inference.model_server.managed", true, false, [revokes], []],
  ["security.api_keys", key(), key({ collections: ["*"] }), [revokes], [weakens], grape],
  ["security.api_keys", key({ filter: { a: 1 } }), key({ filter: { a: 1 }, collections: ["*"] }), [], [], grape],
  ["security.api_keys", key(), key({ repositories: ["*"] }), [], [], { system: "maif" }],
  ["security.api_keys", key(), key({ task_types: ["build"] }), [revokes], [weakens]],
  ["security.api_keys", key(), key({ key_value_prefixes: ["*"] }), [revokes], [weakens]],
  ["security.api_keys", key({ expires_at: "2020-01-01" }), [], [], []],
  ["security.api_keys", key({ expires_at: "2999-01-01" }), [], [revokes], []],
  [
    "security.rbac.roles",
    [],
    [{ name: "read", permissions: ["tasks:read"] }],
    [revokes],
    [revokes],
    { security: { api_keys: key({ permissions: ["read"] }) } },
  ],
  ["backup.schedule", "0 2 * * *", "0 * * * *", [], [weakens], backups],
  ["backup.schedule", "0 */6 * * *", "0 */2 * * *", [], [weakens], backups],
  ["backup.schedule", "@weekly", "0 2,14 * * *", [], [weakens], backups],
  [
    "backup.storage.access_key_id",
    "id",
    undefined,
    [weakens],
    [],
    { backup: { enabled: true, storage: { type: "s3" } } },
  ],
  ["load_balancer.https_port", 443, 8443, [revokes], [revokes]],
  ["target.kubernetes.network_policies.client_namespaces", [], ["shop"], [revokes], [weakens]],
  ["target.hosts.keep_data", true, false, [], []],
];

for (const [option, from, to, forward, reverse, rest] of cases) {
  test(`${option}: ${JSON.stringify(from)} and ${JSON.stringify(to)}`, () => {
    const impacts = [change(option, from, to, rest), change(option, to, from, rest)];
    assert.deepEqual(
      impacts.map((found) => found.map(({ kind }) => kind)),
      [forward, reverse],
      JSON.stringify(impacts),
    );
    assert.ok(!JSON.stringify(impacts).includes(text));
  });
}

test("a sentence names the entry and what it loses", () => {
  const before = [...key({ repositories: ["a/*", "b"] }), ...key({ name: "x" }), ...key({ name: "y" })];
  assert.deepEqual(
    change("security.api_keys", before, key({ repositories: ["b"] }), { system: "maif" }).map(({ reason }) => reason),
    [
      "The keys `x`, `y` are revoked, which locks out the affected clients.",
      "`repositories` of the key `ci` no longer includes `a/*`, which locks out clients that use other repositories.",
    ],
  );
});

test("a limit that had no value is set, not lowered", () => {
  assert.match(change("artifacts.retention.max_age", undefined, "30d")[0]?.reason ?? "", /max_age is set, which/);
});

const copy = (fields: object = {}) => ({ name: "far", type: "filesystem", path: "/far", ...fields });
const bucketCopy = { name: "cloud", type: "s3", bucket: "cloud" };

/** A system, and two configs that differ in an option that both ignore. */
const ignored: [string, object, object][] = [
  ["coordinator", { backup: { retention: "365d" } }, {}],
  ["coordinator", { consensus: { quota: "8Gi" } }, {}],
  ["coordinator", { backup: { enabled: true, storage: { bucket: "backups" } } }, backups],
  [
    "coordinator",
    { backup: { enabled: true, copies: [bucketCopy, copy({ bucket: "unused" })] } },
    { backup: { enabled: true, copies: [copy(), bucketCopy] } },
  ],
  ["maif", { artifacts: { public_repositories: ["a"] } }, {}],
  ["maif", { artifacts: { storage: { s3: { endpoint: "https://s3.test" } } } }, {}],
];

for (const [system, ...configs] of ignored) {
  test(`an ignored option has no impact, in a spec or in a node config: ${JSON.stringify(configs[0])}`, () => {
    const [before, after] = configs.map((config) =>
      readClusterArgsLeniently({ name: "shop", system, ...config }, "single-node"),
    );
    const [old, now] = configs.map((config) => readNodeConfigLeniently({ system, node: { id: "a" }, ...config }));
    assert.ok(before && after && old && now);
    assert.notDeepEqual(before, after);
    assert.deepEqual([...listSpecImpacts(before, after), ...listNodeImpacts(old, now)], []);
  });
}

test("a task type's retention is compared with what applied to it before", () => {
  const type = (retention: object) => [{ name: "a", retention }];
  const kinds = (from: unknown, to: unknown) => change("tasks.types", from, to).map(({ kind }) => kind);
  assert.deepEqual(kinds([], type({ failed_tasks: "30d" })), []);
  assert.deepEqual(kinds(type({ finished_tasks: "1d" }), []), []);
  assert.deepEqual(kinds([], type({ max_finished_tasks: 10 })), [deletes]);
  assert.deepEqual(kinds(type({ failed_tasks: "30d" }), type({})), [deletes]);
  assert.deepEqual(kinds(type({}), type({ delete_on_completion: true })), [deletes]);
  assert.deepEqual(kinds([], [{ name: "a", sqs: { message_retention: "1h" } }]), [deletes]);
  assert.deepEqual(kinds([{ name: "a", sqs: {} }], []), [revokes]);
  assert.deepEqual(kinds([{ name: "a", sqs: {} }], [{ name: "a" }]), [revokes]);
  assert.deepEqual(kinds([{ name: "a", sqs: {} }], [{ name: "a", sqs: { message_retention: "1h" } }]), [deletes]);
  assert.deepEqual(change("tasks.types", type({ failed_tasks: "30d" }), []), [
    {
      kind: deletes,
      reason: "The retention is reduced for `a`, which deletes older finished tasks, or expires older messages.",
    },
  ]);
});
