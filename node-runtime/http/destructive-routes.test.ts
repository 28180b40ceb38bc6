import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { describedSystems, openApiFile } from "../../toolchain/release/codegen/write-openapi.ts";
import { call, startTestNode } from "../node/testing/in-process-node.ts";

type Paths = Record<string, Record<string, { summary: string; tags: string[] }>>;

/** Finds the routes by what they say that they do, so that a new one without `config.destructive` fails the test. */
const destructiveSummary =
  /\b(?:delete|remove|discard|cancel|purge|prune|trim|reset|fail over|replace a member|collect garbage|set the retention|take ownership)\b/i;

const taskId = "01900000-0000-7000-8000-000000000000";

for (const system of describedSystems) {
  test(`every ${system} route that deletes data rejects unknown parameters`, async (t) => {
    const { url } = await startTestNode(t, { system, recovery: { enabled: false } });
    const { paths } = JSON.parse(await readFile(openApiFile(system), "utf8")) as { paths: Paths };
    let count = 0;
    for (const [template, operations] of Object.entries(paths)) {
      for (const [name, { summary, tags }] of Object.entries(operations)) {
        if (tags.includes("ollama") || (name !== "delete" && !destructiveSummary.test(summary))) continue;
        const method = name.toUpperCase();
        const path = template.replace("{id}", taskId).replaceAll(/\{\w+\}/g, "1");
        for (const { status, body } of [
          await call(url, `${path}?unknown=1`, { method }),
          await call(url, path, { method, body: { unknown: 1 } }),
        ]) {
          assert.match(`${status} ${String(body["detail"])}`, /^400 .*\bunknown\b/, `${method} ${path}`);
        }
        count += 1;
      }
    }
    assert.ok(count >= 10);
  });
}

test("a route without a body deletes only if the body is empty, however its scope parses bodies", async (t) => {
  const { url } = await startTestNode(t, { system: "maif", recovery: { enabled: false } });
  const upload = await call(url, "/api/v1/artifacts/a/-/uploads", { method: "POST" });
  const paths = ["/api/v1/kv/a", "/api/v1/artifacts/a"];
  for (const path of paths) await call(url, path, { method: "PUT", body: {} });
  for (const path of [upload.headers.get("location") ?? "", ...paths]) {
    for (const body of ['{"dry_run":true}', "[]", '"text"', "dry_run=true", `${" ".repeat(20_000)}1`]) {
      assert.equal((await call(url, path, { method: "DELETE", body })).status, 400, `${path} ${body.trim()}`);
    }
    assert.ok((await call(url, path, { method: "DELETE", body: {} })).status < 300, path);
  }
});
