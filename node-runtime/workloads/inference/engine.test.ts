/** Tests the supervision of a model server, using a fake Ollama. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import process from "node:process";
import { ollama } from "@quorumkit/schema/internal/workloads.ts";
import { freePorts } from "../../../test/support/ports.ts";
import { identifyProcess } from "../../process/process-identity.ts";
import { recordingLog, temporaryDirectory, testConfig } from "../../node/testing/in-process-node.ts";
import type { ProcessState } from "../../process/supervisor.ts";
import { ProcessOutput } from "../../process/child-process.ts";
import { EngineSupervisor, locateEngine, logEngineLine } from "../../process/engine-supervisor.ts";
import { writeFakeOllama } from "./testing/fake-ollama.ts";

interface Options {
  variables?: Record<string, string>;
  startTimeout?: string;
  environment?: Record<string, string | undefined>;
  binary?: string;
  port?: number;
  backoff?: { initial: number; max: number };
  directory?: string;
}

async function prepare(t: TestContext, { variables = {}, startTimeout = "5m", ...rest }: Options = {}) {
  const directory = rest.directory ?? (await temporaryDirectory(t));
  const binary = rest.binary ?? (await writeFakeOllama(directory));
  const [port = 0] = rest.port === undefined ? await freePorts(1) : [rest.port];
  const server = { managed: true, port, binary, start_timeout: startTimeout, environment: variables };
  const backends = [{ name: "local", url: `http://127.0.0.1:${port}` }];
  const inference = { model_server: server, backends, keep_alive: "7m" };
  const config = testConfig(directory, { system: "ollamamax", inference });
  const states: ProcessState[] = [];
  const listeners = new Set<() => void>();
  const { log, records } = recordingLog();
  const modelServer = new EngineSupervisor({
    engine: ollama,
    config: () => config,
    environment: { PATH: process.env["PATH"], TZ: "UTC", SECRET: "secret", ...rest.environment },
    log,
    backoff: rest.backoff ?? { initial: 10, max: 50 },
    stopMilliseconds: 500,
  });
  modelServer.subscribe((state) => {
    states.push(state);
    for (const listener of listeners) listener();
  });
  t.after(() => modelServer.stop());
  /** Resolves with the next state in this phase. Each state is returned only once. */
  const waitForPhase = (phase: ProcessState["phase"]): Promise<ProcessState> =>
    new Promise((resolve) => {
      const check = (): void => {
        const position = states.findIndex((state) => state.phase === phase);
        const [found] = position === -1 ? [] : states.splice(0, position + 1).slice(-1);
        if (found === undefined) return;
        listeners.delete(check);
        resolve(found);
      };
      listeners.add(check);
      check();
    });
  return { modelServer, become: waitForPhase, port, directory, records };
}

test("runs with the configured variables and without the rest of the node's environment", async (t) => {
  const {
    modelServer,
    become: waitForPhase,
    port,
    directory,
  } = await prepare(t, { variables: { OLLAMA_NUM_PARALLEL: "3" } });
  modelServer.start();
  await waitForPhase("running");
  const response = await fetch(`http://127.0.0.1:${port}/environment`);
  const environment = (await response.json()) as Record<string, string>;
  // Bash and Node.js, which run the fake Ollama, add variables of their own.
  const names = Object.keys(environment).filter((name) => !/^(?:PWD|SHLVL|OLDPWD|_|__CF.*)$/.test(name));
  assert.deepEqual(names.sort(), [
    "HOME",
    "OLLAMA_HOST",
    "OLLAMA_KEEP_ALIVE",
    "OLLAMA_MODELS",
    "OLLAMA_NO_CLOUD",
    "OLLAMA_NUM_PARALLEL",
    "PATH",
    "QUORUMKIT_ENGINE_RUN",
    "TZ",
  ]);
  assert.deepEqual(
    [environment["OLLAMA_HOST"], environment["OLLAMA_KEEP_ALIVE"], environment["OLLAMA_MODELS"], environment["HOME"]],
    [`127.0.0.1:${port}`, "420000ms", `${directory}/models`, `${directory}/model-server`],
  );
  assert.deepEqual([environment["OLLAMA_NO_CLOUD"], environment["OLLAMA_NUM_PARALLEL"]], ["1", "3"]);
});

test("restarts a killed server and kills its model processes", async (t) => {
  const { modelServer, become: waitForPhase, port } = await prepare(t);
  modelServer.start();
  const { pid } = await waitForPhase("running");
  assert.ok(pid !== undefined);
  const model = Number(await (await fetch(`http://127.0.0.1:${port}/load`)).text());
  process.kill(pid, "SIGKILL");
  const { reason } = await waitForPhase("backing-off");
  assert.match(reason?.message ?? "", /signal SIGKILL/);
  assert.equal(await identifyProcess(model), undefined);
  const again = await waitForPhase("running");
  assert.notEqual(again.pid, pid);
  assert.equal(modelServer.restarts, 1);
  await modelServer.stop();
  assert.equal(await identifyProcess(again.pid ?? 0), undefined);
  assert.equal(modelServer.state.phase, "stopped");
});

test("restarts a crashing server repeatedly and reports its last output", async (t) => {
  const { modelServer, become: waitForPhase, records } = await prepare(t, { variables: { OLLAMA_TEST: "crash" } });
  modelServer.start();
  assert.equal((await waitForPhase("backing-off")).reason?.message, "it exited with code 3: Error: it is broken");
  await waitForPhase("backing-off");
  assert.ok(records.some(({ msg }) => msg === "model server: Error: it is broken"));
});

test("kills a server that does not respond in time", async (t) => {
  const { modelServer, become: waitForPhase } = await prepare(t, {
    variables: { OLLAMA_TEST: "silent" },
    startTimeout: "1s",
  });
  modelServer.start();
  await waitForPhase("starting");
  const { pid } = await waitForPhase("starting");
  assert.ok(pid !== undefined);
  const { reason } = await waitForPhase("backing-off");
  assert.match(reason?.message ?? "", /did not respond within 1000 ms \(inference\.model_server\.start_timeout\)/);
  assert.equal(await identifyProcess(pid), undefined);
});

test("kills a server that ignores SIGTERM", async (t) => {
  const { modelServer, become: waitForPhase, records } = await prepare(t, { variables: { OLLAMA_TEST: "stubborn" } });
  modelServer.start();
  const { pid } = await waitForPhase("running");
  await modelServer.stop();
  assert.equal(await identifyProcess(pid ?? 0), undefined);
  assert.ok(records.some(({ msg }) => msg === "the model server did not exit in time; killing it"));
});

test("reports a port in use with the option that sets it", async (t) => {
  const first = await prepare(t);
  first.modelServer.start();
  await first.become("running");
  const second = await prepare(t, { port: first.port });
  second.modelServer.start();
  const { reason } = await second.become("backing-off");
  assert.match(reason?.message ?? "", new RegExp(`port ${first.port} is in use; .*inference.model_server.port`));
});

test("a second start spawns nothing, and concurrent restarts replace the process once", async (t) => {
  const { modelServer, become: waitForPhase } = await prepare(t);
  modelServer.start();
  modelServer.start();
  const { pid } = await waitForPhase("running");
  await Promise.all([modelServer.restart("it hangs"), modelServer.restart("it still hangs")]);
  assert.equal(await identifyProcess(pid ?? 0), undefined);
  assert.deepEqual([modelServer.state.phase, modelServer.restarts], ["running", 1]);
});

test("fails to start without the binary and names the fix", async (t) => {
  const { modelServer } = await prepare(t, { binary: "/nowhere/ollama" });
  assert.throws(() => {
    modelServer.start();
  }, /inference\.model_server\.binary: \/nowhere\/ollama is not an executable file.*QUORUMKIT_OLLAMA.*inference\.model_server\.managed: false/);
});

test("does not signal a process that reuses a recorded PID", async (t) => {
  const { modelServer, become: waitForPhase, directory, records } = await prepare(t);
  const record = { pid: process.ppid, started_at: "long ago", binary: "/x" };
  await mkdir(`${directory}/model-server`);
  await writeFile(`${directory}/model-server/server.pid`, JSON.stringify(record));
  modelServer.start();
  await waitForPhase("running");
  assert.notEqual(await identifyProcess(process.ppid), undefined);
  assert.ok(!records.some(({ msg }) => String(msg).includes("an earlier run")));
});

test("stops processes that outlived a killed node before starting a new one", async (t) => {
  // The first supervisor stands in for the killed node, so it must not restart its process.
  const first = await prepare(t, { backoff: { initial: 600_000, max: 600_000 } });
  first.modelServer.start();
  const { pid } = await first.become("running");
  assert.ok(pid !== undefined);
  const model = Number(await (await fetch(`http://127.0.0.1:${first.port}/load`)).text());
  // Simulate a killed node: the PID file remains, and another node uses the directory.
  const { directory } = first;
  const second = await prepare(t, { directory, binary: `${directory}/ollama` });
  second.modelServer.start();
  await second.become("running");
  // A zombie process has an empty command line.
  for (const ended of [pid, model]) assert.deepEqual((await identifyProcess(ended))?.command ?? [], []);
});

/**
 * Leaves a worker in the process group of an engine that has exited.
 * @returns the group and the worker
 */
async function leaveWorker(t: TestContext, runId: string): Promise<[number, number]> {
  const env = { PATH: process.env["PATH"], QUORUMKIT_ENGINE_RUN: runId };
  const engine = spawn("sh", ["-c", "sleep 600 >/dev/null 2>&1 & echo $!"], { detached: true, env });
  const [output] = await Promise.all([engine.stdout.toArray(), once(engine, "exit")]);
  const worker = await identifyProcess(Number(output.join("")));
  assert.ok(engine.pid !== undefined && worker !== undefined);
  t.after(async () => {
    if ((await identifyProcess(worker.pid))?.startedAt === worker.startedAt) process.kill(worker.pid, "SIGKILL");
  });
  return [engine.pid, worker.pid];
}

for (const [title, runId, survives] of [
  ["kills the model processes of a server that died with its node", "recorded", false],
  ["does not kill the members of an unrelated process group with the recorded number", "other", true],
] as const) {
  test(title, async (t) => {
    const { modelServer, become: waitForPhase, directory } = await prepare(t);
    const [pid, worker] = await leaveWorker(t, runId);
    await mkdir(`${directory}/model-server`);
    const record = { pid, started_at: "long ago", run_id: "recorded" };
    await writeFile(`${directory}/model-server/server.pid`, JSON.stringify(record));
    modelServer.start();
    await waitForPhase("running");
    assert.equal((await identifyProcess(worker)) !== undefined, survives);
  });
}

test("prefers the config, then QUORUMKIT_OLLAMA, then the PATH", async (t) => {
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
  assert.equal(locateEngine(ollama, configured, environment), configured);
  assert.equal(locateEngine(ollama, undefined, environment), named);
  assert.equal(locateEngine(ollama, undefined, { ...environment, QUORUMKIT_OLLAMA: "" }), onPath);
});

test("lists every way to configure the binary if none is found", () => {
  const fix =
    /inference\.model_server\.binary or QUORUMKIT_OLLAMA to its path, or put it on the PATH; or set inference\.model_server\.managed: false/;
  assert.throws(() => locateEngine(ollama, undefined, { PATH: "/nowhere" }), fix);
  assert.throws(() => locateEngine(ollama, undefined, {}), /ollama was not found on the PATH/);
  assert.throws(
    () => locateEngine(ollama, undefined, { QUORUMKIT_OLLAMA: "/nowhere/ollama" }),
    /^Error: QUORUMKIT_OLLAMA: /,
  );
});

test("relays complete lines of any format to the node's log and retains the important ones", () => {
  const { log, records } = recordingLog();
  const output = new ProcessOutput((line) => logEngineLine(ollama, line, log));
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

test("logs the cause of a runner's crash as an error, without stack traces or prompts", () => {
  const { log, records } = recordingLog();
  const causes: string[] = [];
  for (const line of [
    "llama-model.cpp:521: GGML_ASSERT(n_expert <= 512) failed",
    "SIGABRT: abort",
    "goroutine 1 [running]:",
    `time=x level=INFO source=server.go:1 msg="http: panic serving 127.0.0.1:1: index out of range\\ngoroutine 8 ${"x".repeat(900)}"`,
    'time=x level=INFO source=sched.go:1 msg="Load failed" model=/m error="no memory"',
    'time=x level=TRACE source=routes.go:1 msg="panic: request" prompt="level=ERROR msg=private"',
    "what():  Unexpected empty grammar stack after accepting piece: private",
  ]) {
    logEngineLine(ollama, line, log, (cause) => causes.push(cause));
  }
  const expected = [
    "llama-model.cpp:521: GGML_ASSERT(n_expert <= 512) failed",
    "http: panic serving 127.0.0.1:1: index out of range",
  ];
  assert.deepEqual(causes, expected);
  assert.deepEqual(
    records.filter(({ level }) => level !== 20).map(({ level, msg }) => [level, msg]),
    [expected[0], "SIGABRT: abort", expected[1], "Load failed: no memory"].map((text) => [50, `model server: ${text}`]),
  );
});
