import assert from "node:assert/strict";
import { test } from "node:test";
import { addIpv6Listeners, parseErrorLine } from "./nginx.ts";

test("keeps the level of nginx errors and removes query strings", () => {
  const text =
    '2026/11/21 10:10:21 [error] 7205#7205: *1 connect() failed (111: Connection refused) while connecting to upstream, client: 127.0.0.1, server: _, request: "GET /a?token=abc HTTP/1.1", upstream: "http://127.0.0.1:1/a?token=abc", host: "a", referrer: "http://a/?t=abc"';
  const { level, message } = parseErrorLine(text);
  assert.equal(level, "error");
  assert.ok(message.startsWith("*1 connect() failed"));
  assert.ok(!message.includes("abc"));
  assert.match(message, /request: "GET \/a\?… HTTP\/1\.1"/);
  assert.deepEqual(parseErrorLine('nginx: [emerg] unknown directive "x" in /a:1'), {
    level: "fatal",
    message: 'unknown directive "x" in /a:1',
  });
  assert.deepEqual(parseErrorLine("something else"), { level: "error", message: "something else" });
});

test("listens on IPv6 if the host has no other address", () => {
  const main = "listen 0.0.0.0:80 default_server;\nlisten 127.0.0.1:8088;\n";
  assert.equal(addIpv6Listeners(main, "0.0.0.0"), main);
  assert.equal(
    addIpv6Listeners(main, "::"),
    "listen 0.0.0.0:80 default_server; listen [::]:80 default_server;\nlisten 127.0.0.1:8088;\n",
  );
});
