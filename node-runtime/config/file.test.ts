import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../node/testing/in-process-node.ts";
import { maximumFileBytes, readConfigFile } from "./file.ts";
import { ConfigError, describeLocated } from "./problems.ts";

async function readProblems(path: string): Promise<string[]> {
  const error: unknown = await readConfigFile(path).then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof ConfigError);
  return error.problems.map(describeLocated);
}

test("reads YAML and reports the location of an option", async (t) => {
  const path = join(await temporaryDirectory(t), "node.yaml");
  await writeFile(path, "system: coordinator\nnode:\n  id: node-1\n");
  const file = await readConfigFile(path);
  assert.deepEqual(file.value, { system: "coordinator", node: { id: "node-1" } });
  assert.equal(file.where("node.id"), `${path}:3:3`);
});

test("reads JSON", async (t) => {
  const path = join(await temporaryDirectory(t), "node.json");
  await writeFile(path, '{"system": "grape"}');
  assert.deepEqual((await readConfigFile(path)).value, { system: "grape" });
});

test("rejects invalid config files, each with its reason", async (t) => {
  const directory = await temporaryDirectory(t);
  const path = join(directory, "node.yaml");
  assert.deepEqual(await readProblems(path), [`${path}: cannot be read: no such file; want a readable file`]);
  await mkdir(path);
  assert.deepEqual(await readProblems(path), [`${path}: is not a regular file; want a readable file`]);
  const large = join(directory, "large.yaml");
  await writeFile(large, "#".repeat(maximumFileBytes + 1));
  assert.match((await readProblems(large))[0] ?? "", /is 1048577 bytes long; the limit is 1048576/);
  const empty = join(directory, "empty.yaml");
  await writeFile(empty, "# nothing\n");
  assert.match((await readProblems(empty))[0] ?? "", /the file is empty/);
  const binary = join(directory, "binary.yaml");
  await writeFile(binary, Buffer.from([0x61, 0x3a, 0x20, 0xff, 0xfe]));
  assert.match((await readProblems(binary))[0] ?? "", /is not UTF-8 text/);
  const json = join(directory, "node.json");
  await writeFile(json, "{'a': 1}");
  assert.match((await readProblems(json))[0] ?? "", /not JSON/);
});

test("rejects duplicate keys and excessive alias expansion", async (t) => {
  const directory = await temporaryDirectory(t);
  const path = join(directory, "node.yaml");
  await writeFile(path, "system: grape\napi:\n  port: 1\n  port: 2\n");
  const [problem] = await readProblems(path);
  assert.match(problem ?? "", /:4:3: Map keys must be unique/);
  const bomb = join(directory, "bomb.yaml");
  const rows = Array.from(
    { length: 12 },
    (_, n) =>
      `k${n}: &k${n} [${Array(9)
        .fill(n === 0 ? "x" : `*k${n - 1}`)
        .join(",")}]`,
  );
  await writeFile(bomb, rows.join("\n"));
  assert.match((await readProblems(bomb))[0] ?? "", /aliases cannot be resolved/);
});

test("json-byte-order-mark: reads JSON as saved by Notepad and PowerShell", async (t) => {
  const path = join(await temporaryDirectory(t), "node.json");
  for (const encoding of ["utf8", "utf16le"] as const) {
    await writeFile(path, '\ufeff{"system": "grape"}\r\n', encoding);
    assert.deepEqual((await readConfigFile(path)).value, { system: "grape" });
  }
});

test("json-error-shows-secret: reports a trailing comma by line and column without quoting the content", async (t) => {
  const path = join(await temporaryDirectory(t), "node.json");
  await writeFile(path, '{"system": "grape",\n "security": {"api_keys": [{"key": "k7Qx2mVt9LpR4sWz"},]\n}}\n');
  assert.deepEqual(await readProblems(path), [
    `${path}:2:56: not JSON: expected a value; want well-formed YAML or JSON`,
  ]);
});

test("merge-key: supports YAML merge keys", async (t) => {
  const path = join(await temporaryDirectory(t), "node.yaml");
  await writeFile(path, 'resources: { requests: &small { cpu: "1", memory: 1Gi }, limits: { <<: *small, cpu: "2" } }');
  assert.deepEqual((await readConfigFile(path)).value, {
    resources: { requests: { cpu: "1", memory: "1Gi" }, limits: { cpu: "2", memory: "1Gi" } },
  });
});
