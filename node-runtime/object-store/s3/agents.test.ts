import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import http, { type IncomingMessage, type RequestListener } from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { writeTestCertificate } from "../../tls/testing/certificates.ts";
import { createAgents } from "./agents.ts";

const mebibyte = 1024 * 1024;

for (const protocol of ["http", "https"] as const) {
  test(`${protocol}: responses that share the read buffer stay intact, and an unread one pauses its socket`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), "quorumkit-agents-"));
    t.after(() => rm(directory, { recursive: true }));
    const { certFile, keyFile } = await writeTestCertificate(directory);
    const cert = await readFile(certFile);
    const key = await readFile(keyFile);
    const bodies = [randomBytes(4 * mebibyte), randomBytes(4 * mebibyte)];
    const respond: RequestListener = ({ url = "" }, response) => void response.end(bodies[Number(url.slice(1))]);
    const server = protocol === "http" ? http.createServer(respond) : https.createServer({ cert, key }, respond);
    let connections = 0;
    await once(server.on("connection", () => (connections += 1)).listen(0, "127.0.0.1"), "listening");
    t.after(() => {
      server.close().closeAllConnections();
    });
    const options = { agent: createAgents()[`${protocol}Agent`], ca: cert };
    const request = async (index: number): Promise<IncomingMessage> => {
      const url = `${protocol}://127.0.0.1:${(server.address() as AddressInfo).port}/${index}`;
      return ((await once({ http, https }[protocol].get(url, options), "response")) as [IncomingMessage])[0];
    };
    const assertIntact = async (response: IncomingMessage, index: number): Promise<void> => {
      assert.ok((await buffer(response)).equals(bodies[index] ?? assert.fail()));
    };

    const unread = await request(0);
    await assertIntact(await request(1), 1);
    assert.ok(unread.readableLength < mebibyte, `${unread.readableLength} bytes are buffered`);
    await assertIntact(unread, 0);
    await Promise.all([0, 1].map(async (index) => assertIntact(await request(index), index)));
    assert.equal(connections, 2);
  });
}
