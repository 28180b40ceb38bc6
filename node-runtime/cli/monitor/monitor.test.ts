import assert from "node:assert/strict";
import { readdir, readFile, truncate } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { startTestNode, temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { monitorCommand } from "./monitor.ts";

test("appends each poll to the history file, and rotates it at 10 MiB", async (t) => {
  const node = await startTestNode(t);
  const outputDir = join(await temporaryDirectory(t), "history");
  const file = join(outputDir, "monitor.jsonl");
  const lines: string[] = [];
  const print = (text: string) => lines.push(`${text}\n`);
  const output = { json: true, out: print, err: print, style: (_format: unknown, text: string) => text };
  const options = { nodes: [`127.0.0.1:${node.apiPort ?? 0}`], interval: 0, once: true, outputDir };
  await monitorCommand(options, output);
  await monitorCommand(options, output);
  assert.match(lines.join(""), /"state":"ready".*"checksum":"/);
  assert.equal(await readFile(file, "utf8"), lines.join(""));
  await truncate(file, 10 * 1024 * 1024);
  await monitorCommand(options, output);
  assert.equal(await readFile(file, "utf8"), lines.at(-1));
  assert.equal((await readdir(outputDir)).length, 2);
  await assert.rejects(monitorCommand({ ...options, outputDir: file }, output), /cannot be written/);
});
