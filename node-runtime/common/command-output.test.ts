import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";

const program = join(import.meta.dirname, "..", "bin", "quorumkit-node.ts");

test("does not fail if the reader closes the pipe", async (t) => {
  const node = createServer((_request, response) => response.writeHead(503).end()).listen(0, "127.0.0.1");
  t.after(() => node.close());
  await once(node, "listening");
  const address = `127.0.0.1:${(node.address() as AddressInfo).port}`;
  for (const args of [["--help"], ["monitor", "--nodes", address, "--interval", "100ms"]]) {
    const child = spawn(process.execPath, [program, ...args], { stdio: ["ignore", "pipe", "pipe"] });
    child.stdout.destroy();
    const [stderr] = await Promise.all([text(child.stderr), once(child, "exit")]);
    assert.deepEqual({ stderr, code: child.exitCode }, { stderr: "", code: 0 }, args.join(" "));
  }
});
