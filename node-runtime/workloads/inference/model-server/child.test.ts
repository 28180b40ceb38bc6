import assert from "node:assert/strict";
import { chmod, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { recordingLog, temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { ProcessOutput } from "../../../process/child-process.ts";
import { locateOllama, takeLine } from "./child.ts";

test("the config goes before QUORUMKIT_OLLAMA, and that before the PATH", async (t) => {
  const directory = await temporaryDirectory(t);
  const programs = await Promise.all(
    ["a", "b", "c"].map(async (name) => {
      await mkdir(join(directory, name));
      const program = join(directory, name, "ollama");
      await writeFile(program, "");
      await chmod(program, 0o755);
      return program;
    }),
  );
  const [configured = "", named = "", onPath = ""] = programs;
  const environment = { QUORUMKIT_OLLAMA: named, PATH: `${directory}:${join(directory, "c")}` };
  assert.equal(await locateOllama(configured, environment), configured);
  assert.equal(await locateOllama(null, environment), named);
  assert.equal(await locateOllama(null, { ...environment, QUORUMKIT_OLLAMA: "" }), onPath);
});

test("where there is none, all ways to name one are named", async () => {
  const fix =
    /inference\.model_server\.binary or QUORUMKIT_OLLAMA or put it on the PATH; or set inference\.model_server\.managed: false/;
  await assert.rejects(locateOllama(null, { PATH: "/nowhere" }), fix);
  await assert.rejects(locateOllama(null, {}), /there is no ollama on the PATH/);
  await assert.rejects(
    locateOllama(null, { QUORUMKIT_OLLAMA: "/nowhere/ollama" }),
    /^ModelServerError: QUORUMKIT_OLLAMA: /,
  );
});

test("lines of all forms come into the node's log, whole, and the important ones are kept", () => {
  const { log, records } = recordingLog();
  const output = new ProcessOutput((line) => takeLine(line, log));
  output.write(
    'time=2026-01-01T00:00:00Z level=INFO source=routes.go:1 msg="Listening on 127.0.0.1:1"\ntime=x level=WA',
  );
  output.write(
    'RN source=gpu.go:2 msg="no \\"nvidia\\" found" id=0\n\n[GIN] 2026/01/01 | 200 | 1ms | GET "/api/tags"\n',
  );
  output.write("llama_model_loader: loaded meta data\nError: listen tcp: bind: address already in use");
  output.end();
  assert.deepEqual(
    records.map(({ level, msg }) => [level, msg]),
    [
      [20, "model server: Listening on 127.0.0.1:1"],
      [40, 'model server: no \\"nvidia\\" found'],
      [20, 'model server: [GIN] 2026/01/01 | 200 | 1ms | GET "/api/tags"'],
      [20, "model server: llama_model_loader: loaded meta data"],
      [50, "model server: Error: listen tcp: bind: address already in use"],
    ],
  );
  assert.deepEqual(output.lastLines, [
    'time=x level=WARN source=gpu.go:2 msg="no \\"nvidia\\" found" id=0',
    "Error: listen tcp: bind: address already in use",
  ]);
});
