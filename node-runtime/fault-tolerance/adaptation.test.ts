import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeConfigSchema, parseDuration, readNodeConfig, toWire, type NodeConfig } from "@quorumkit/schema";
import fc from "fast-check";
import { Overrides } from "./switch.ts";
import {
  adaptableNames,
  type Adaptation,
  ConfigAdapter,
  planAdaptations,
  type StabilityFacts,
  evaluateStability,
  withAdapted,
} from "./adaptation.ts";

const quiet: StabilityFacts = {
  lowestScore: 1,
  healingThreshold: 0.7,
  healingAttempts: 0,
  nodeFailures: 0,
  predictions: 0,
  degraded: false,
};

function createConfig(faultTolerance: Record<string, unknown> = {}): NodeConfig {
  const { value, errors } = readNodeConfig({
    system: "coordinator",
    node: { id: "node-1" },
    fault_tolerance: faultTolerance,
  });
  if (value === undefined) throw new Error(errors.map(({ message }) => message).join("; "));
  return value;
}

function setUp(config = createConfig()) {
  const overrides = new Overrides();
  const notified: Adaptation[] = [];
  const adapter = new ConfigAdapter({
    overrides,
    config: { configured: config, overlayChanged: () => undefined },
    reporter: { adapted: (adaptation) => notified.push(adaptation) },
    log: { info: () => undefined },
  });
  const round = (next: Partial<StabilityFacts> = {}) => {
    adapter.round({ ...quiet, ...next });
  };
  return { adapter, overrides, notified, round, effective: () => overrides.lay(config).faultTolerance };
}

test("relaxes stepwise if calm, tightens if unstable, and restores the config if disabled", () => {
  const { adapter, notified, round, effective } = setUp();
  round();
  assert.equal(effective().healthCheckInterval, "37.5s");
  assert.equal(effective().retryDelay, "800ms");
  assert.equal(effective().selfHealing.monitoringInterval, "30s", "healing_interval has to be three times as long");
  assert.deepEqual(
    notified.map(({ name, before, after }) => `${name} ${before} ${after}`),
    ["health_check_interval 30s 37.5s", "prediction_interval 30s 37.5s", "retry_delay 1s 800ms"],
  );
  round({ healingAttempts: 2 });
  assert.equal(effective().healthCheckInterval, "30s");
  round({ nodeFailures: 1 });
  assert.equal(effective().healthCheckInterval, "24s");
  assert.equal(effective().selfHealing.monitoringInterval, "19.2s");
  assert.equal(adapter.reset(), true);
  assert.equal(effective().healthCheckInterval, "30s");
  assert.equal(adapter.reset(), false);
});

test("changes nothing if health is unknown", () => {
  const { notified, round } = setUp();
  round({ lowestScore: null });
  round({ lowestScore: 0.8 });
  assert.deepEqual(notified, []);
});

test("a reload that changes an option discards its tuned value", () => {
  const { overrides, round, effective } = setUp();
  round({ predictions: 1 });
  assert.notEqual(effective().healthCheckInterval, "30s");
  const change = { apply: "hot", before: "", after: "" } as const;
  overrides.reloaded(createConfig(), [{ path: "fault_tolerance.health_check_interval", ...change }]);
  assert.equal(effective().healthCheckInterval, "30s");
  assert.notEqual(effective().selfHealing.monitoringInterval, "30s");
  overrides.reloaded(createConfig(), [{ path: "fault_tolerance.self_healing.healing_interval", ...change }]);
  assert.equal(effective().selfHealing.monitoringInterval, "30s");
});

test("tuned values always stay within their ranges and constraints", () => {
  const seconds = (min: number, max: number) => fc.integer({ min, max }).map((value) => `${value}s`);
  const config = fc.record({
    health_check_interval: seconds(5, 600),
    retry_delay: seconds(1, 30),
    predictive_detection: fc.record({ prediction_interval: seconds(1, 300) }),
    self_healing: fc.record({ monitoring_interval: seconds(1, 300), healing_interval: seconds(10, 1_200) }),
    performance_tracking: fc.constant({ window_size: "1h" }),
  });
  const getWarnings = (value: NodeConfig): string[] => {
    const { errors, warnings } = readNodeConfig(toWire(nodeConfigSchema, value));
    assert.deepEqual(errors, []);
    return warnings.map(({ rule }) => rule).sort();
  };
  const history = fc.array(fc.boolean(), { minLength: 1, maxLength: 12 });
  fc.assert(
    fc.property(config, history, (options, troubles) => {
      const configured = createConfig(options);
      const before = getWarnings(configured);
      const values = new Map<(typeof adaptableNames)[number], string>();
      for (const trouble of troubles) {
        const stability = evaluateStability({ ...quiet, healingAttempts: trouble ? 1 : 0 });
        for (const { name, after } of planAdaptations(configured, values, stability)) {
          assert.ok(parseDuration(after) > 0);
          values.set(name, after);
        }
      }
      const after = getWarnings(withAdapted(configured, values));
      assert.ok(
        after.every((rule) => before.includes(rule)),
        `${after.join()} beyond ${before.join()}`,
      );
    }),
  );
});
