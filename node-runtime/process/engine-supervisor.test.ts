import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import type { EngineSpec } from "@quorumkit/schema/internal/workloads.ts";
import { freePorts } from "../../test/support/ports.ts";
import { recordingLog, temporaryDirectory, testConfig } from "../node/testing/in-process-node.ts";
import { EngineSupervisor } from "./engine-supervisor.ts";

const server = `
fs.writeFileSync(process.env.ECHO_DATA + "/cwd", process.cwd());
http.createServer((request, response) => response.writeHead(request.url === "/healthz" ? 200 : 404).end())
  .listen(Number(process.argv[2]), process.argv[1], () => console.log("listening"));`;

test("an engine is found, started and probed from its declaration alone", async (t) => {
  const directory = await temporaryDirectory(t);
  const [port = 0] = await freePorts(1);
  const engine: EngineSpec = {
    name: "echo",
    kind: "echo-server",
    binary: "echod",
    installHint: "Install echod",
    port: 7000,
    probe: { path: "/healthz", command: [] },
    volumes: [{ name: "replies", options: { size: "", keep: "" }, claim: () => assert.fail("for targets only") }],
    options: { settings: "echo.server", deployment: "echo_servers", url: "echo.url" },
    settings: () => ({ managed: true, port, startTimeout: "1m" }),
    command: (_config, context) => ({
      args: ["-e", server, context.host, String(context.port)],
      env: { ECHO_DATA: `${context.dataDirectory}/replies` },
    }),
    deployment: () => assert.fail("for targets only"),
    configure: () => assert.fail("for targets only"),
  };
  const { log, records } = recordingLog();
  const options = { engine, config: () => testConfig(directory), log };
  assert.throws(() => {
    new EngineSupervisor({ ...options, environment: {} }).start();
  }, /echod was not found on the PATH\. Install echod, and set echo\.server\.binary or QUORUMKIT_ECHO/);
  const supervisor = new EngineSupervisor({ ...options, environment: { QUORUMKIT_ECHO: process.execPath } });
  t.after(() => supervisor.stop());
  supervisor.start();
  await supervisor.whenServing(t.signal);
  await supervisor.stop();
  assert.match(await readFile(`${directory}/replies/cwd`, "utf8"), /\/echo-server$/);
  assert.ok(records.some(({ msg }) => msg === "echo server: listening"));
});
