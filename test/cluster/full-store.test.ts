/** Each system's store is filled through the API, emptied through the API, and then accepts writes again. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { test, type TestContext } from "node:test";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { createNodeSetup, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

type Send = (method: string, path: string, body?: unknown) => Promise<{ status: number; text: string }>;

interface Scenario {
  /** Returns the node's config. */
  configure?: (t: TestContext) => Promise<Record<string, Record<string, unknown>>>;
  write: (send: Send, index: number) => ReturnType<Send>;
  /**
   * Returns the requests that empty the store.
   * @param written the responses to the accepted writes
   */
  listDeletions: (written: readonly { id?: string; key?: string }[]) => Parameters<Send>[];
}

const createValue = (): string => randomBytes(150_000).toString("base64");
const mediaType = "application/vnd.oci.image.index.v1+json";
const subject = { mediaType, digest: `sha256:${hash("sha256", "{}")}`, size: 2 };

const scenarios: Record<string, Scenario> = {
  coordinator: {
    write: (send) => send("POST", "/api/v1/tasks", { type: "work", payload: { value: createValue() } }),
    listDeletions: (written) => [
      ["DELETE", "/api/v1/operations?keep=0"],
      ...written.map(({ id }): Parameters<Send> => ["POST", `/api/v1/tasks/${id}/purge`]),
    ],
  },
  ollamamax: {
    configure: async (t) => {
      const server = await MockOllama.start({ models: [{ name: "tiny:latest" }] });
      t.after(() => server.refuse());
      return { inference: { backends: [{ name: "mock", url: server.url }] } };
    },
    write: (send, index) => send("PUT", `/api/v1/kv/${index}`, createValue()),
    listDeletions: (written) => [
      ["DELETE", "/api/delete", { model: "tiny" }],
      ...written.map(({ key }): Parameters<Send> => ["DELETE", `/api/v1/kv/${key}`]),
    ],
  },
  grape: {
    configure: () => Promise.resolve({ vectors: { weaviate: { enabled: false }, compression: false } }),
    write: (send, index) =>
      send("POST", "/api/v1/documents", { id: `d${index}`, content: `word${" ".repeat(500_000)}` }),
    listDeletions: () => [
      ["POST", "/api/v1/documents/delete", { ids: ["d0"] }],
      ["DELETE", "/api/v1/collections/default"],
    ],
  },
  maif: {
    write: (send, index) => {
      const manifest = { schemaVersion: 2, mediaType, manifests: [], subject, annotations: { note: createValue() } };
      return send("PUT", `/v2/app/manifests/v${index}`, manifest);
    },
    listDeletions: () => [
      ["DELETE", "/v2/app/manifests/v0"],
      ["DELETE", "/api/v1/artifacts/app/-/versions/2"],
      ["POST", "/api/v1/artifacts/-/garbage-collection"],
      ["DELETE", "/api/v1/artifacts/app"],
    ],
  },
};

async function startNode(t: TestContext, engine: string, config: object): Promise<string> {
  if (engine === "etcd") {
    return (await RunningCluster.start(t, 1, { ...config, consensus: { quota: "64Mi" } })).setup("node-1").url;
  }
  const setup = await createNodeSetup({ ...config, p2p: { enabled: false }, storage: { max_size: "100MB" } });
  const node = await spawnNode(setup);
  t.after(async () => {
    node.process.kill("SIGKILL");
    await node.ended;
    await setup.remove();
  });
  return setup.url;
}

for (const [system, { configure, write, listDeletions }] of Object.entries(scenarios)) {
  for (const engine of ["etcd", "SQLite"]) {
    test(`${system} on ${engine}: a full store can be emptied, and then accepts writes`, async (t) => {
      const url = await startNode(t, engine, { system, ...(await configure?.(t)) });
      const send: Send = async (method, path, body) => {
        const headers = { "content-type": path.startsWith("/v2/") ? mediaType : "application/json" };
        const response = await fetch(url + path, {
          method,
          ...(body !== undefined && { headers, body: JSON.stringify(body) }),
        });
        return { status: response.status, text: await response.text() };
      };
      const written: object[] = [];
      let count = 0;
      const fill = async (): Promise<void> => {
        for (;;) {
          assert.ok(count < 1_000, "the store has no limit");
          const { status, text } = await write(send, count++);
          if (status >= 300) {
            assert.match(text, /quota|storage\.max_size/);
            return;
          }
          written.push(JSON.parse(text || "{}") as object);
        }
      };
      await Promise.all(Array.from({ length: 8 }, fill));
      assert.equal((await send("GET", "/api/v1/ready")).status, 200);

      for (const request of listDeletions(written)) {
        // A compaction rewrites large values, which can fill so small a file until self-healing has defragmented it.
        let isRetry = false;
        const { status, text } = await until("etcd has no alarm", 720_000, async () => {
          const response = await send(...request);
          if (response.status !== 503 || engine !== "etcd")
            return isRetry && response.status === 404 ? { ...response, status: 200 } : response;
          isRetry = true;
          return undefined;
        });
        assert.ok(status < 300, `${request[0]} ${request[1]}: ${status} ${text}`);
      }
      // More than a compaction of the history alone could make room for.
      for (let index = 0; index < 30; index += 1) {
        await until("a write is accepted", 720_000, async () => (await write(send, count++)).status < 300 || undefined);
      }
    });
  }
}
