import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { applyOverride, type Override } from "./overrides.ts";
import { mapLeaves } from "./leaves.ts";
import { hideSecrets, recordedArgs, reveal } from "./secrets.ts";

const marked = (value: unknown) => mapLeaves(value, (leaf) => (pulumi.Output.isInstance(leaf) ? "[secret]" : leaf));

test("hides values in secret-bearing args but lets the kit read them", () => {
  const overrides: Record<string, Override> = {
    process: {
      merge: {
        startTimeout: "90s",
        files: { "webhook-key": "a", gone: null },
        config: { api: { port: 1 }, security: { admin_token: "b", api_keys: [{ name: "ci", key: "c" }] } },
      },
      patch: [
        { op: "add", path: "/files/more", value: "d" },
        { op: "add", path: "/stopTimeout", value: "9s" },
      ],
    },
    nodes: { merge: { spec: { env: [{ name: "KEY", value: "e" }] } } },
    container: { merge: { envs: ["A=f"] } },
  };
  const hidden = hideSecrets(overrides);
  assert.deepEqual(marked(hidden), {
    process: {
      merge: {
        startTimeout: "90s",
        files: { "webhook-key": "[secret]", gone: null },
        config: {
          api: { port: 1 },
          security: { admin_token: "[secret]", api_keys: [{ name: "ci", key: "[secret]" }] },
        },
      },
      patch: [
        { op: "add", path: "/files/more", value: "[secret]" },
        { op: "add", path: "/stopTimeout", value: "9s" },
      ],
    },
    nodes: { merge: { spec: { env: [{ name: "KEY", value: "[secret]" }] } } },
    container: { merge: { envs: ["[secret]"] } },
  });
  assert.deepEqual(reveal(hidden), overrides);
});

test("a patch can test a secret without revealing it", () => {
  const test = (value: string) => {
    const patch = [{ op: "test" as const, path: "/files/a", value }];
    return applyOverride(
      { files: {} },
      hideSecrets({ process: { merge: { files: { a: "s3cret" } }, patch } }).process,
      [],
    );
  };
  assert.deepEqual(test("s3cret").problems, []);
  assert.deepEqual(test("guess").problems, ['patch test: /files/a is not "(hidden)"']);
});

/** Returns the args as they appear in the state. */
async function toStateView(value: unknown): Promise<unknown> {
  if (pulumi.Output.isInstance(value)) {
    if (await pulumi.isSecret(value)) return "[secret]";
    return toStateView(await new Promise((resolve) => value.apply(resolve)));
  }
  if (Array.isArray(value)) return Promise.all(value.map(toStateView));
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(async ([key, item]) => [key, await toStateView(item)] as const);
  return Object.fromEntries(await Promise.all(entries));
}

test("marks secret options at any depth and leaves the rest readable", async () => {
  const users = [{ username: "ann", passwordHash: "$argon2id$" }];
  const args = {
    name: "orders",
    monitoring: pulumi.output({ logLevel: "debug" }),
    security: { adminToken: "t", users },
    observability: Promise.resolve({ grafana: { adminPassword: "p", port: 3000 } }),
    backup: pulumi.output({ storage: { secretKey: "k", bucket: "orders" } }),
  };
  assert.deepEqual(await toStateView(recordedArgs(args, {}, { runtime: "/srv/runtime" })), {
    name: "orders",
    monitoring: { logLevel: "debug" },
    security: { adminToken: "[secret]", users: [{ username: "ann", passwordHash: "[secret]" }] },
    observability: { grafana: { adminPassword: "[secret]", port: 3000 } },
    backup: { storage: { secretKey: "[secret]", bucket: "orders" } },
    runtime: "/srv/runtime",
  });
});

test("marks unknown keys as secret", async () => {
  assert.deepEqual(await toStateView(recordedArgs({ security: { adminTokn: "t" } }, {})), {
    security: { adminTokn: "[secret]" },
  });
});
