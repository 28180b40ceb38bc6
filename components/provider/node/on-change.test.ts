import assert from "node:assert/strict";
import { test } from "node:test";
import type { Properties } from "../core/handler.ts";
import { completeOnChange, listOnChange } from "./on-change.ts";

function node(options: Properties = {}): Properties {
  return { config: { system: "coordinator", node: { id: "a" }, ...options } };
}

function onChange(olds: Properties | undefined, news: Properties, unknowns: string[] = []): Properties {
  return completeOnChange({ unknowns: new Set(unknowns) }, olds, news, ({ apply }, hot) => `${apply}, hot: ${hot}`);
}

test("lists each changed option with its effect, and adds it to the diff", () => {
  const news = node({ api: { port: 8090 }, monitoring: { log_level: "debug" } });
  const computed = onChange(node(), news);
  assert.deepEqual(computed, {
    onChange: { "api.port": "rolling, hot: false", "monitoring.log_level": "hot, hot: false" },
  });
  assert.deepEqual(
    listOnChange({ ...news, ...computed }).map(({ path, kind }) => `${kind} ${path}`),
    ['add onChange["api.port"]', 'add onChange["monitoring.log_level"]'],
  );
});

test("is absent for a new node, without changes, and while secrets are unknown", () => {
  assert.deepEqual(onChange(undefined, node()), {});
  assert.deepEqual(onChange(node(), node()), {});
  assert.deepEqual(onChange(node(), node({ api: { port: 1 } }), ["secretConfig"]), {});
  assert.deepEqual(listOnChange(node()), []);
});
