import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../test/support/ports.ts";
import { until } from "../cluster/testing/etcd-members.ts";
import { replaceFile } from "../common/files.ts";
import { call, temporaryDirectory } from "../node/testing/in-process-node.ts";
import { startNodeProcess } from "../node/testing/node-process.ts";
import { main } from "./main.ts";

interface ConfigPart {
  generation: number;
  last_reload: { ok: boolean } | null;
}

test("reloads a changed file out of several, and logs a rejected change once", async (t) => {
  const directory = await temporaryDirectory(t);
  const [port = 0, metrics = 0] = await freePorts(2);
  const cold = join(directory, "cold.yaml");
  const hot = join(directory, "hot.yaml");
  await writeFile(
    cold,
    `system: coordinator\nnode: { id: node-1 }\napi: { port: ${port} }\nmonitoring: { metrics_port: ${metrics} }\np2p: { enabled: false }\n` +
      `storage: { data_dir: ${join(directory, "data")} }\n`,
  );
  // Write atomically: a busy host may pause between truncating and writing for longer than the node waits.
  const change = (text: string) => replaceFile(hot, text, 0o600);
  await change("{}\n");
  const node = await startNodeProcess(t, cold, {}, { args: ["--config", hot, "--watch"] });
  const url = `http://127.0.0.1:${port}`;
  const config = async () => (await call(url, "/api/v1/ready")).body["config"] as ConfigPart;
  const shown = await call(url, "/api/v1/config");
  assert.deepEqual(shown.body["file"], [cold, hot], JSON.stringify(shown));
  assert.equal((await config()).generation, 1);

  await change("monitoring: { log_level: warn }\n");
  await until(async () => (await config()).generation === 2);
  await change("monitoring: { log_level: warn }\napi: { host: 127.0.0.2 }\n");
  await node.logged("config reload rejected");
  assert.equal((await config()).last_reload?.ok, false);
  await until(async () => {
    const { body } = await call(url, "/api/v1/config");
    return String((body["last_reload"] as { error?: string } | undefined)?.error).includes("needs a restart: api.host");
  });

  await change("fault_tolerance: { retry_attempts: 7 }\n");
  await until(async () => (await config()).generation === 3);
  assert.equal(node.output().match(/config reload rejected/g)?.length, 1, node.output());
  const output = { json: true, out: (text: string) => printed.push(text), err: () => undefined, style: String };
  const printed: string[] = [];
  await change("fault_tolerance: { retry_attempts: 8 }\n");
  assert.equal(await main(["reload-config", "--config", cold, "--config", hot, "--json"], output), 0);
  const response = JSON.parse(printed[0] ?? "") as { file: string[] };
  assert.deepEqual(response.file, [cold, hot]);
  assert.equal(await main(["reload-config", "--config", cold, "--json"], output), 1);
  const reset = await call(url, "/api/v1/config/reset", { method: "POST", body: { component: "fault-tolerance" } });
  assert.equal(reset.status, 409);
  assert.match(String(reset.body["detail"]), /cold\.yaml, .*hot\.yaml\); edit the section/);
});
