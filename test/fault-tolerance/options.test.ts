/** Changes every fault tolerance option in the schema on a running node. A change applies immediately or not at all. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import {
  defaultOf,
  formatDuration,
  listOptions,
  nodeConfigSchema,
  parseDuration,
  rangeOf,
  schemaAt,
  snakeCase,
  typeOf,
} from "@quorumkit/schema";
import { stringify } from "yaml";
import { startTestNode } from "../../node-runtime/node/testing/in-process-node.ts";
import { requestJson } from "../support/json-request.ts";
import { createNodeSetup, spawnNode, type NodeSetup, type SpawnedNode } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

interface Option {
  /** Relative to fault_tolerance, in file notation. */
  readonly path: readonly string[];
  readonly type: string;
  readonly standard: unknown;
  readonly range: { min?: string; max?: string } | undefined;
}

const root = schemaAt(nodeConfigSchema, ["faultTolerance"]);
assert.ok(root !== undefined);
const options: Option[] = listOptions(root).map(({ path, schema }) => ({
  path: path.map(snakeCase),
  type: typeOf(schema),
  standard: defaultOf(schema),
  range: rangeOf(schema),
}));

/**
 * Predictive healing needs detection, which one case disables. Adaptation would tune some values while they are being
 * checked.
 */
const start = { self_healing: { enable_predictive: false }, config_adaptation: { enabled: false } };
const startValues = new Map<string, unknown>([
  ["self_healing.enable_predictive", false],
  ["config_adaptation.enabled", false],
]);

type Tree = Record<string, unknown>;

function getStartValue({ path, standard }: Option): unknown {
  const name = path.join(".");
  return startValues.has(name) ? startValues.get(name) : standard;
}

/** Returns a different value that is in range and conflicts with nothing. */
function otherValue(option: Option): unknown {
  const value = getStartValue(option);
  switch (option.type) {
    case "boolean":
      return value !== true;
    case "integer":
      return Number(value) + 1;
    case "number":
      return 0.65;
    case "duration":
      return formatDuration(parseDuration(String(value)) * 1.1);
    default:
      throw new Error(`${option.path.join(".")} is a ${option.type}: say here how it is changed`);
  }
}

/** Returns values just outside the range, and how an error message formats them. */
function badValues({ type, range }: Option): { value: unknown; shown: string }[] {
  if (range === undefined) return [];
  const bad = (value: unknown) => ({ value, shown: String(value) });
  const { min, max } = range;
  if (type === "duration") {
    return [
      ...(min === undefined ? [] : [bad(formatDuration(parseDuration(min) / 2))]),
      ...(max === undefined ? [] : [bad(formatDuration(parseDuration(max) + 1_000))]),
    ];
  }
  const step = type === "integer" ? 1 : 0.5;
  return [
    ...(min === undefined ? [] : [bad(Number(min) - step)]),
    ...(max === undefined ? [] : [bad(Number(max) + step)]),
  ];
}

function withValue(path: readonly string[], value: unknown, tree: Tree = start): Tree {
  const [name = "", ...rest] = path;
  if (rest.length === 0) return { ...tree, [name]: value };
  return { ...tree, [name]: withValue(rest, value, (tree[name] ?? {}) as Tree) };
}

function read(tree: unknown, path: readonly string[]): unknown {
  return path.reduce<unknown>((value, name) => (value as Tree | undefined)?.[name], tree);
}

class ReloadableNode {
  readonly place: NodeSetup;
  readonly node: SpawnedNode;
  readonly #text: string;

  private constructor(location: NodeSetup, node: SpawnedNode, text: string) {
    this.place = location;
    this.node = node;
    this.#text = text;
  }

  static async start(t: Pick<TestContext, "after">): Promise<ReloadableNode> {
    const location = await createNodeSetup({ fault_tolerance: start });
    const node = await spawnNode(location);
    t.after(async () => {
      node.process.kill("SIGTERM");
      await node.ended;
      await location.remove();
    });
    return new ReloadableNode(location, node, await readFile(location.file, "utf8"));
  }

  async write(tree: Tree): Promise<void> {
    const text = this.#text.replace(/fault_tolerance:\n(?: .*\n)*/, "");
    await writeFile(this.place.file, `${text}${stringify({ fault_tolerance: tree })}`);
  }

  async get(path: string): Promise<Tree> {
    return (await requestJson(`${this.place.url}${path}`)).body as Tree;
  }

  async effective(): Promise<{ options: unknown; checksum: unknown; generation: unknown }> {
    const { config, checksum, generation } = await this.get("/api/v1/config");
    return { options: (config as Tree)["fault_tolerance"], checksum, generation };
  }

  /**
   * Reloads the file with a signal, as an operator would.
   * @returns the resulting log record
   */
  async reloadBySignal(): Promise<Tree> {
    const { records, process } = this.node;
    const before = records.length;
    process.kill("SIGHUP");
    return until("the reload is in the log", 90_000, () =>
      Promise.resolve(records.slice(before).find(({ msg }) => /^config reload/.test(String(msg)))),
    );
  }

  byApi(): ReturnType<typeof requestJson> {
    return requestJson(`${this.place.url}/api/v1/config/reload`, { method: "POST" });
  }
}

test("every option applies immediately, by file and SIGHUP or by API, and is logged", async (t) => {
  const reloaded = await ReloadableNode.start(t);
  assert.ok(options.length >= 38, `the schema has ${options.length} options`);
  for (const option of options) {
    const name = `fault_tolerance.${option.path.join(".")}`;
    const before = getStartValue(option);
    const after = otherValue(option);
    assert.notEqual(after, before, name);
    await reloaded.write(withValue(option.path, after));
    const { msg, changes } = await reloaded.reloadBySignal();
    assert.equal(msg, "config reloaded", name);
    const change = { path: name, apply: "hot", before: JSON.stringify(before), after: JSON.stringify(after) };
    assert.deepEqual(changes, [change]);
    const there = await reloaded.effective();
    assert.deepEqual(read(there.options, option.path), after, name);
    await reloaded.write(start);
    const { status, body } = await reloaded.byApi();
    assert.equal(status, 200, name);
    assert.deepEqual((body as Tree)["changes"], [{ ...change, before: change.after, after: change.before }]);
    assert.deepEqual(read((await reloaded.effective()).options, option.path), before, name);
  }
  t.diagnostic(`${options.length} options, each changed and set back`);
});

test("components use the new values immediately", async (t) => {
  const reloaded = await ReloadableNode.start(t);
  const tolerance = () => reloaded.get("/api/v1/metrics/fault-tolerance");
  const prediction = () => reloaded.get("/api/v1/metrics/prediction");
  const performance = () => reloaded.get("/api/v1/metrics/performance");
  const adapted = (name: string) => async () => {
    const { options: list } = (await tolerance())["adaptation"] as { options: Tree[] };
    return list.find(({ option }) => option === name)?.["effective"];
  };
  const feature = (name: string) => async () => read(await tolerance(), ["features", name]);
  const copies = async () => read(((await tolerance())["redundancy"] as Tree[])[0], ["wanted"]);
  const witnesses: readonly (readonly [path: string, value: unknown, look: () => Promise<unknown>, shows?: unknown])[] =
    [
      ["enabled", false, async () => (await tolerance())["enabled"]],
      ["circuit_breaker_enabled", false, feature("circuit_breaker")],
      ["predictive_detection.enabled", false, feature("predictive_detection")],
      ["predictive_detection.enabled", false, async () => read(await prediction(), ["limits", "cpu_share"]), null],
      ["self_healing.enabled", false, async () => (await tolerance())["health"] !== null],
      ["self_healing.healing_threshold", 0.9, async () => read(await tolerance(), ["health", "threshold"])],
      ["redundancy.enabled", false, async () => (await tolerance())["redundancy"], []],
      ["redundancy.default_factor", 4, copies],
      ["replication_factor", 5, copies],
      ["redundancy.max_factor", 1, copies],
      ["performance_tracking.enabled", false, async () => (await performance())["enabled"]],
      ["performance_tracking.window_size", "20m0s", async () => (await performance())["window_seconds"], 1_200],
      ["config_adaptation.enabled", true, feature("config_adaptation")],
      ["health_check_interval", "45s", adapted("health_check_interval")],
      ["predictive_detection.prediction_interval", "45s", adapted("prediction_interval")],
      ["self_healing.monitoring_interval", "12s", adapted("monitoring_interval")],
      ["retry_delay", "3s", adapted("retry_delay")],
    ];
  for (const [path, value, probe, shows = value] of witnesses) {
    const before = await until(`${path} is shown`, 90_000, probe);
    await reloaded.write(withValue(path.split("."), value));
    assert.equal((await reloaded.byApi()).status, 200, path);
    await until(`${path} shows ${JSON.stringify(shows)}`, 90_000, async () => {
      const now = await probe();
      return JSON.stringify(now) === JSON.stringify(shows) ? true : undefined;
    });
    await reloaded.write(start);
    await reloaded.byApi();
    await until(`${path} shows ${JSON.stringify(before)} again`, 90_000, async () =>
      JSON.stringify(await probe()) === JSON.stringify(before) ? true : undefined,
    );
  }
});

test("rejects out-of-range and conflicting values with name and range, and changes nothing", async (t) => {
  const reloaded = await ReloadableNode.start(t);
  const before = await reloaded.effective();
  const expectRejected = async (tree: Tree, wanted: RegExp): Promise<void> => {
    await reloaded.write(tree);
    const { status, body } = await reloaded.byApi();
    assert.equal(status, 422, JSON.stringify(tree));
    assert.match(String((body as Tree)["detail"]), wanted);
    assert.deepEqual(await reloaded.effective(), before);
  };
  let count = 0;
  for (const option of options) {
    for (const { value, shown } of badValues(option)) {
      const name = option.path.at(-1) ?? "";
      const { min, max } = option.range ?? {};
      const range = [min, max].map((text) =>
        option.type === "duration" ? formatDuration(parseDuration(text ?? "")) : text,
      );
      await expectRejected(
        withValue(option.path, value),
        new RegExp(`${name} must be between ${String(range[0])} and ${String(range[1])}, got ${shown}`),
      );
      count += 1;
    }
  }
  t.diagnostic(`${count} values out of range`);
  await expectRejected(
    { predictive_detection: { enabled: false } },
    /predictive self-healing requires predictive detection to be enabled/,
  );
  await expectRejected(
    { performance_tracking: { window_size: "2m" } },
    /performance tracking window size must be at least 3x healing interval/,
  );
  await reloaded.write({ self_healing: { healing_interval: "5s" } });
  const line = await reloaded.reloadBySignal();
  assert.equal(line["msg"], "config reload rejected");
  assert.match(String(line["reason"]), /healing_interval must be between 10s and 30m0s, got 5s/);
  assert.ok(reloaded.node.records.some(({ msg }) => msg === "configuration validation failed"));
  assert.deepEqual(await reloaded.effective(), before);
});

test("disable and enable update the file, keep its comments, and toggle the same setting", async (t) => {
  const reloaded = await ReloadableNode.start(t);
  const { place: location } = reloaded;
  await writeFile(location.file, `# kept\n${await readFile(location.file, "utf8")}`);
  const post = (name: string) =>
    requestJson(`${location.url}/api/v1/config/fault-tolerance/${name}`, { method: "POST" });
  const enabled = async () => (await reloaded.get("/api/v1/metrics/fault-tolerance"))["enabled"];
  const off = await post("disable");
  assert.equal((off.body as Tree)["outcome"], "written", JSON.stringify(off.body));
  assert.match(
    String((off.body as Tree)["detail"]),
    /^fault tolerance is disabled on \S+\. Other nodes are not affected/,
  );
  assert.equal(await enabled(), false);
  assert.match(await readFile(location.file, "utf8"), /^# kept\n[^]*enabled: false/);
  assert.equal(((await post("disable")).body as Tree)["outcome"], "unchanged");
  const on = await post("enable");
  assert.equal((on.body as Tree)["outcome"], "written");
  assert.equal(await enabled(), true);
  const switches = await until("both switches are in the event log", 90_000, async () => {
    const { events } = await reloaded.get("/api/v1/cluster/events");
    const switched = (events as Tree[]).filter(({ type }) => type === "fault-tolerance-switched");
    return switched.length === 2 ? switched.map((event) => event["enabled"]) : undefined;
  });
  assert.deepEqual(switches, [true, false]);
});

test("recommends gateways for a high CPU usage, unless enable_scaling is off", async (t) => {
  t.mock.method(process, "cpuUsage", () => ({ user: performance.now() * 4_000, system: 0 }));
  const startNode = async (fault_tolerance: Tree) => {
    const { url } = await startTestNode(t, { fault_tolerance });
    return async () =>
      Number(read((await requestJson(`${url}/api/v1/metrics/fault-tolerance`)).body, ["wanted_gateways"]));
  };
  const withoutScaling = await startNode({ self_healing: { monitoring_interval: "1s", enable_scaling: false } });
  const withScaling = await startNode({ self_healing: { monitoring_interval: "2s" } });
  await until("four cores need seven nodes", 90_000, async () => (await withScaling()) === 6 || undefined);
  assert.equal(await withoutScaling(), 0);
});
