import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { stringify } from "yaml";
import { freePorts } from "../../test/support/ports.ts";
import { openRepository } from "../backup/repository/open.ts";
import { createImage, testWriter } from "../backup/repository/testing/fixtures.ts";
import { temporaryDirectory } from "../node/testing/in-process-node.ts";
import { main } from "./main.ts";

function listener() {
  const output: string[] = [];
  const say = (text: string) => output.push(text);
  return { said: output, output: { json: false, out: say, err: say, style: (_format: unknown, text: string) => text } };
}

test("lists backups from the storage if no node responds", async (t) => {
  const path = await temporaryDirectory(t);
  const storage = { type: "filesystem", encryption: false } as const;
  const defaults = { path: join(path, "backups"), prefix: "orders" };
  const repository = await openRepository({ storage, defaults, password: undefined, create: true });
  const { id } = await repository.writeFull(createImage(new Map([["kv/a", "1"]]), 7, new Date()), testWriter);
  const [port] = await freePorts(1);
  const file = join(path, "node.yaml");
  const config = {
    system: "coordinator",
    node: { id: "node-1" },
    cluster: { name: "orders" },
    api: { port },
    backup: { enabled: true, storage: { path: defaults.path, encryption: false } },
  };
  await writeFile(file, stringify(config));
  const { said, output } = listener();
  assert.equal(await main(["backups", "--config", file], output), 0);
  const [why, , listed] = said;
  assert.match(why ?? "", /cannot reach the node at /);
  assert.ok(listed?.includes(id) === true, listed);
});

test("retries a backup request if the node is unreachable, but not if it rejects the request", async (t) => {
  let connections = 0;
  const server = createServer((_request, response) => {
    response.writeHead(503, { "content-type": "application/problem+json" }).end('{"detail":"no leader"}');
  });
  server.on("connection", (socket) => {
    connections += 1;
    if (connections === 1) socket.resetAndDestroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const file = join(await temporaryDirectory(t), "node.yaml");
  await writeFile(file, "system: coordinator\nnode: { id: node-1 }\n");
  const { said, output } = listener();
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.equal(await main(["backup-data", "--config", file, "--url", url], output), 1);
  assert.deepEqual([connections, said], [2, ["quorumkit-node: no leader"]]);
});
