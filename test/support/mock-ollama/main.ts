/**
 * Runs a mock model server as a separate process: `node main.ts [--port N] [--control-port N] [--behaviour JSON]`. Prints
 * one JSON line once it listens: `{"url", "controlUrl"}`. Control API: `POST /set` (a partial MockBehaviour), `/refuse`,
 * `/accept`, `/release`; `GET /counts`, `/received`.
 */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { parseArgs } from "node:util";
import type { MockBehaviour } from "./behaviour.ts";
import { MockOllama } from "./server.ts";

const { values } = parseArgs({
  options: {
    port: { type: "string", default: "0" },
    "control-port": { type: "string", default: "0" },
    behaviour: { type: "string", default: "{}" },
  },
});

const mock = await MockOllama.start(JSON.parse(values.behaviour) as Partial<MockBehaviour>, Number(values.port));

const actions: Readonly<Record<string, (body: string) => unknown>> = {
  "POST /set": (body) => {
    mock.set(JSON.parse(body) as Partial<MockBehaviour>);
    return mock.behaviour;
  },
  "POST /refuse": async () => {
    await mock.refuse();
    return {};
  },
  "POST /accept": async () => {
    await mock.accept();
    return {};
  },
  "POST /release": () => {
    mock.release();
    return {};
  },
  "GET /counts": () => mock.recorder.counts,
  "GET /received": () => mock.recorder.received,
};

async function control(route: string, body: string, response: ServerResponse): Promise<void> {
  const action = actions[route];
  if (action === undefined) {
    response.writeHead(404).end(JSON.stringify({ error: `${route}: not one of ${Object.keys(actions).join(", ")}` }));
    return;
  }
  try {
    response.end(JSON.stringify(await action(body)));
  } catch (error) {
    response.writeHead(400).end(JSON.stringify({ error: String(error) }));
  }
}

const controlServer = createServer((request, response) => {
  let body = "";
  request.setEncoding("utf8").on("data", (text: string) => {
    body += text;
  });
  request.on("end", () => {
    void control(`${request.method ?? ""} ${request.url ?? ""}`, body, response);
  });
});
controlServer.listen(Number(values["control-port"]), "127.0.0.1");
await once(controlServer, "listening");
const controlUrl = `http://127.0.0.1:${(controlServer.address() as AddressInfo).port}`;
process.stdout.write(`${JSON.stringify({ url: mock.url, controlUrl })}\n`);
