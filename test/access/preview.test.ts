/** The warnings that a preview shows before a cluster is exposed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createProject } from "../support/pulumi-project.ts";

test("a preview shows what is exposed, which authentication it requires, and how to keep it open", async (t) => {
  const project = await createProject();
  t.after(project.remove);
  await project.stack("published");
  const preview = async (more: Readonly<Record<string, unknown>> = {}) => {
    const cluster = { name: "orders", system: "coordinator", preset: "production", ...more };
    await project.write("published", { cluster });
    const { code, text } = await project.pulumi("preview", "--stack", "published");
    assert.equal(code, 0, text);
    return text.split("\n").map((line) => line.trim());
  };
  const getExposureLines = (lines: readonly string[]) =>
    lines.slice(lines.indexOf("the cluster is reachable from other hosts:")).slice(1, 4);

  const closed = getExposureLines(await preview({ api: { host: "0.0.0.0" } }));
  for (const line of closed) t.diagnostic(line);
  const options =
    "security.auth.enabled and api.tls.enabled control authentication and TLS. Both are on unless you set them to false.";
  assert.deepEqual(closed, [
    "redirect to HTTPS on 0.0.0.0:8080 for other hosts: no authentication",
    "API on 0.0.0.0:8443 for other hosts: authentication required, TLS",
    options,
  ]);

  const open = await preview({
    api: { host: "0.0.0.0", tls: { enabled: false } },
    security: { auth: { enabled: false } },
  });
  const [api] = getExposureLines(open);
  assert.equal(api, "API on 0.0.0.0:8080 for other hosts: no authentication except on admin paths");
  const warnings = open.filter((line) => line.startsWith("warning: "));
  for (const line of warnings) t.diagnostic(line);
  assert.deepEqual(warnings, [
    "warning: security.auth.enabled: any client that can reach the API can read and write all data",
    "warning: api.tls.enabled: credentials and data are sent to the API unencrypted",
  ]);

  assert.ok(!(await preview()).includes("the cluster is reachable from other hosts:"));
});
