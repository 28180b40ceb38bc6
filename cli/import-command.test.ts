import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { run } from "./program.ts";

async function importText(text: string, ...args: string[]) {
  const directory = mkdtempSync(join(tmpdir(), "quorumkit-import-"));
  try {
    writeFileSync(join(directory, "old.yaml"), text);
    let out = "";
    let errors = "";
    const code = await run(["import-config", "--config", "old.yaml", "--format", "ollamamax", ...args], {
      directory,
      print: (printed) => (out += printed),
      printError: (printed) => (errors += printed),
      now: () => 0,
    });
    return { code, out, errors };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test("prints the stack file, and reports separately how each key was converted", async () => {
  const { code, out, errors } = await importText(
    "\u{feff}node: { id: node-1, region: us-west-2 }\r\n",
    "--name",
    "models",
  );
  assert.equal(code, 0);
  assert.deepEqual(parse(out), {
    config: { "quorumkit:cluster": { name: "models", system: "ollamamax", placement: { region: "us-west-2" } } },
  });
  assert.match(
    errors,
    /^import-config: dropped: node\.id: .* \(docs\/reference\/import-messages\.md: import\.node-identity\)$/m,
  );
});

test("prints no stack file for a rejected file, and uses the exit code of quorumkit-node", async () => {
  const { code, out, errors } = await importText("api: { prot: 1 }\n");
  assert.deepEqual([code, out], [78, ""]);
  assert.match(errors, /^import-config: error: old\.yaml: api\.prot: .*did you mean/);
  const json = await importText("api: { prot: 1 }\n", "--json");
  assert.equal((JSON.parse(json.out) as { ok: boolean }).ok, false);
});

test("import-without-quotes: quotes strings that Pulumi would parse as another type", async () => {
  const { code, out } = await importText('node: { id: node-1, region: "2024-01-01", zone: "1_2" }\n');
  assert.equal(code, 0);
  assert.match(out, / "2024-01-01"\n/);
  assert.match(out, / "1_2"\n/);
});

test("import-error-shows-secret: a file with a Markdown fence gets one error that omits its content", async () => {
  const fence = "```";
  const { code, errors } = await importText(`${fence}yaml\napi_keys:\n  - key: "k7Qx2mVt9LpR4sWz"\n${fence}\n`);
  assert.equal(code, 78);
  assert.deepEqual(errors.match(/line \d+, column \d+/g), ["line 1, column 1"]);
  assert.doesNotMatch(errors, /k7Qx/);
});
