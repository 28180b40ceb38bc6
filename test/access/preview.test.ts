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
    lines.slice(lines.indexOf("others than this machine reach it:")).slice(1, 4);

  const closed = getExposureLines(await preview({ api: { host: "0.0.0.0" } }));
  for (const line of closed) t.diagnostic(line);
  const options =
    "security.auth.enabled and api.tls.enabled say what is asked for; left out they are on, and false keeps it open.";
  assert.deepEqual(closed, [
    "redirect to HTTPS on 0.0.0.0:8080 for others: no credential",
    "API on 0.0.0.0:8443 for others: a credential, TLS",
    options,
  ]);

  const open = await preview({
    api: { host: "0.0.0.0", tls: { enabled: false } },
    security: { auth: { enabled: false } },
  });
  const [api] = getExposureLines(open);
  assert.equal(api, "API on 0.0.0.0:8080 for others: no credential but for admin paths");
  const warnings = open.filter((line) => line.startsWith("warning: "));
  for (const line of warnings) t.diagnostic(line);
  assert.deepEqual(warnings, [
    "warning: security.auth.enabled: anybody who reaches the API may read and write all data",
    "warning: api.tls.enabled: credentials and data can be read on their way to the API",
  ]);

  assert.ok(!(await preview()).includes("others than this machine reach it:"));
});
