import assert from "node:assert/strict";
import { createServer } from "node:http";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { BackendClient } from "../proxy/backend-client.ts";
import { startStubBackend } from "../testing/gateway.ts";
import { ModelOperations } from "./operations.ts";

const never = new AbortController().signal;
const operations = new ModelOperations(new BackendClient(undefined));

/**
 * Serves a status and a body for each path.
 * @returns the server's URL and the recorded requests
 */
async function serve(t: TestContext, responses: Record<string, [number, string]>) {
  const received: string[] = [];
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (part: Buffer) => (body += part.toString()));
    request.on("end", () => {
      received.push(`${request.method ?? ""} ${request.url ?? ""} ${body}`);
      const [status, text] = responses[request.url ?? ""] ?? [500, "?"];
      response.writeHead(status).end(text);
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, received };
}

test("loads an embedding-only model with an empty embed request", async (t) => {
  const { url, received } = await serve(t, {
    "/api/generate": [400, '{"error":"\\"m\\" does not support generate"}'],
    "/api/embed": [200, "{}"],
  });
  await operations.load(url, "m", "forever", never);
  assert.deepEqual(received, [
    'POST /api/generate {"model":"m","keep_alive":-1,"stream":false}',
    'POST /api/embed {"model":"m","keep_alive":-1,"stream":false,"input":""}',
  ]);
});

test("sends the keep-alive in seconds", async (t) => {
  const { url, received } = await serve(t, { "/api/generate": [200, "{}"] });
  await operations.load(url, "m", 300, never);
  assert.deepEqual(received, ['POST /api/generate {"model":"m","keep_alive":"300s","stream":false}']);
});

test("reports Ollama's own errors, whether they arrive as a status or in the stream", async (t) => {
  const { url } = await serve(t, {
    "/api/pull": [200, '{"status":"pulling manifest"}\n{"error":"pull model manifest: file does not exist"}\n'],
    "/api/generate": [500, '{"error":"model requires more memory"}'],
    "/api/delete": [404, '{"error":"model not found"}'],
  });
  await assert.rejects(operations.pull(url, "m", never), { name: "OllamaError", message: /file does not exist/ });
  await assert.rejects(operations.load(url, "m", 1, never), { status: 500, message: "model requires more memory" });
  await operations.delete(url, "m", never);
});

test("a pull fails if its stream ends without a success record", async (t) => {
  const { url } = await serve(t, { "/api/pull": [200, '{"status":"pulling manifest"}\n'] });
  await assert.rejects(operations.pull(url, "m", never), { message: "the pull ended without a success record" });
});

test("a pull fails if its connection is closed mid-stream", async (t) => {
  const { url } = await startStubBackend(t, (_request, response) => {
    response.write('{"status":"pulling manifest"}\n', () => response.destroy());
  });
  await assert.rejects(operations.pull(url, "m", never), { name: "HTTPParserError" });
});
