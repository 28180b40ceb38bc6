/** Sends one chat with a large image per second, as a separate process: `node pictures.ts PORT SECONDS MEGABYTES`. */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";

const [port = 0, seconds = 0, megabytes = 0] = process.argv.slice(2).map(Number);
const content = [{ type: "image_url", image_url: { url: `data:image/png;base64,${"A".repeat(megabytes * 1e6)}` } }];
const body = Buffer.from(JSON.stringify({ model: "mock", messages: [{ role: "user", content }] }));

for (let second = 0; second < seconds; second += 1) {
  const next = delay(1_000);
  const outgoing = request({ host: "127.0.0.1", port, method: "POST", path: "/v1/chat/completions" });
  outgoing.setHeader("content-type", "application/json").end(body);
  const [response] = (await once(outgoing, "response")) as [IncomingMessage];
  await response.toArray();
  if (response.statusCode !== 200)
    throw new Error(`a chat with a picture was answered with ${response.statusCode ?? 0}`);
  await next;
}
