import assert from "node:assert/strict";
import { test } from "node:test";
import type { Properties } from "../core/handler.ts";
import { completeOnChange, listOnChange } from "./on-change.ts";

function node(options: Properties = {}): Properties {
  return { config: { system: "coordinator", node: { id: "a" }, ...options } };
}

function onChange(
  olds: Properties | undefined,
  news: Properties,
  unknowns: string[] = [],
  logged: string[] = [],
): Promise<Properties> {
  const log = (severity: string, message: string) => {
    logged.push(`${severity}: ${message}`);
    return Promise.resolve();
  };
  return completeOnChange(
    { unknowns: new Set(unknowns), log },
    olds,
    news,
    ({ apply }, hot) => `${apply}, hot: ${hot}`,
  );
}

test("lists each changed option with its effect, and adds it to the diff", async () => {
  const news = node({ api: { port: 8090 }, monitoring: { log_level: "debug" } });
  const computed = await onChange(node(), news);
  assert.deepEqual(computed, {
    onChange: { "api.port": "rolling, hot: false", "monitoring.log_level": "hot, hot: false" },
  });
  assert.deepEqual(
    listOnChange({ ...news, ...computed }).map(({ path, kind }) => `${kind} ${path}`),
    ['add onChange["api.port"]', 'add onChange["monitoring.log_level"]'],
  );
});

test("is absent for a new node, without changes, and while secrets are unknown", async () => {
  assert.deepEqual(await onChange(undefined, node()), {});
  assert.deepEqual(await onChange(node(), node()), {});
  assert.deepEqual(await onChange(node(), node({ api: { port: 1 } }), ["secretConfig"]), {});
  assert.deepEqual(listOnChange(node()), []);
});

test("warns about a change that deletes data while secrets are unknown, and about an unknown config", async () => {
  const logged: string[] = [];
  const backups = (retention: string) => node({ backup: { enabled: true, retention } });
  await onChange(backups("30d"), backups("10d"), ["secretConfig"], logged);
  await onChange(node(), {}, ["config"], logged);
  await onChange(undefined, {}, ["config"], logged);
  assert.deepEqual(logged, [
    "warning: this change deletes data: backup.retention is lowered, which deletes older backups.",
    "warning: the node's options are known only during the update, which may reject them or delete data",
  ]);
});

test("warns about a replaced key without its value, and about no key while the secrets are unknown", async () => {
  const withKey = (key: string) => ({
    ...node(),
    secretConfig: { security: { api_keys: [{ name: "ci", key, permissions: ["read"] }] } },
  });
  const logged: string[] = [];
  await onChange(withKey("old-0123456789abcdef"), withKey("new-0123456789abcdef"), [], logged);
  await onChange(withKey("old-0123456789abcdef"), node(), ["secretConfig"], logged);
  assert.deepEqual(logged, [
    "warning: this change revokes access: `key` of the key `ci` is changed or removed, which locks out clients that use the old key.",
  ]);
});
