/** SIGTERM under load: every request gets a response, and no acknowledged write is lost. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import * as http from "node:http";
import * as https from "node:https";
import { json } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { writeTestCertificate } from "../../node-runtime/tls/testing/certificates.ts";
import { freePorts } from "../support/ports.ts";
import { createNodeSetup, type NodeSetup, type SpawnedNode, spawnNode } from "../support/running-cluster.ts";

const rounds = 3;
/** One client for each entry: how long it pauses between writes, in milliseconds. */
const pauses = [0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 2, 2, 5, 5, 20, 100];

async function start(t: TestContext, location: NodeSetup): Promise<SpawnedNode> {
  const node = await spawnNode(location);
  t.after(() => {
    node.process.kill("SIGKILL");
    return node.ended;
  });
  return node;
}

async function put(url: string, agent: http.Agent) {
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    const options = { method: "PUT", agent, headers: { "content-type": "application/json" } };
    (url.startsWith("https:") ? https : http).request(url, options, resolve).on("error", reject).end("1");
  });
  const { code } = (await json(response)) as { code?: string };
  return { status: response.statusCode, headers: response.headers, code };
}

/**
 * Writes over one keep-alive connection, without retries, until a request fails.
 * @returns how it ended
 */
async function write(url: string, agent: http.Agent, prefix: string, pause: number, acknowledged: string[]) {
  let connection: string | undefined;
  for (let count = 0; ; count += 1) {
    const key = `${prefix}-${count}`;
    try {
      const { status, headers, code } = await put(`${url}/api/v1/kv/${key}`, agent);
      if (status !== 200) return `${status} ${code}`;
      acknowledged.push(key);
      ({ connection } = headers);
    } catch (error) {
      return `Connection: ${connection}, then ${(error as NodeJS.ErrnoException).code}`;
    }
    if (pause > 0) await delay(pause);
  }
}

async function storedKeys(url: string): Promise<Set<string>> {
  const keys = new Set<string>();
  for (let cursor: string | null = ""; cursor !== null;) {
    const query: string = cursor === "" ? "" : `&cursor=${cursor}`;
    const response = await fetch(`${url}/api/v1/kv?limit=1000${query}`);
    assert.equal(response.status, 200);
    const page = (await response.json()) as { entries: { key: string }[]; next_cursor: string | null };
    for (const { key } of page.entries) keys.add(key);
    cursor = page.next_cursor;
  }
  return keys;
}

for (const protocol of ["http", "https"]) {
  test(`${protocol}: keep-alive clients see no reset on SIGTERM, and their writes survive the restart`, async (t) => {
    const location = await createNodeSetup();
    t.after(location.remove);
    const [tlsPort] = await freePorts(1);
    const { certFile, keyFile } = await writeTestCertificate(location.directory);
    const tls = { enabled: true, cert_file: certFile, key_file: keyFile };
    await location.write({ api: { tls, tls_port: tlsPort, plain_http: "serve" } });
    const options = { keepAlive: true, maxSockets: 1, ca: await readFile(certFile) };
    const url = protocol === "https" ? `https://127.0.0.1:${tlsPort}` : location.url;
    const acknowledged: string[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const node = await start(t, location);
      const writers = pauses.map((pause, client) => {
        const agent = protocol === "https" ? new https.Agent(options) : new http.Agent(options);
        return write(url, agent, `${round}-${client}`, pause, acknowledged);
      });
      const writing = () =>
        pauses.every((_pause, client) => acknowledged.some((key) => key.startsWith(`${round}-${client}-`)));
      while (!writing()) assert.equal(await Promise.race([...writers, delay(50, "writing")]), "writing");
      node.process.kill("SIGTERM");
      assert.deepEqual(new Set(await Promise.all(writers)), new Set(["Connection: close, then ECONNREFUSED"]));
      assert.equal(await node.ended, 0);
    }
    await start(t, location);
    // No write is missing, and none was applied without its acknowledgement.
    assert.deepEqual(await storedKeys(location.url), new Set(acknowledged));
    t.diagnostic(`${acknowledged.length} acknowledged writes`);
  });
}
