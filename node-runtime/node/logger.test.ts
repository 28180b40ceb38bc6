import assert from "node:assert/strict";
import { openSync } from "node:fs";
import { mkdir, open, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { createLogger, nonBlockingOutput, rotatingFile } from "./logger.ts";
import { temporaryDirectory, testConfig } from "./testing/in-process-node.ts";

test("rotates a full file, keeps the configured number of backups, and never splits a line", async (t) => {
  const directory = await temporaryDirectory(t);
  const path = join(directory, "logs", "node.log");
  const monitoring = { log_file: path, log_max_size: "1Mi", log_backup_count: 2 };
  const log = createLogger(testConfig(directory, { monitoring }), { write: () => undefined });
  for (let number = 0; number < 12; number += 1) log.info({ number }, "x".repeat(300_000));
  const readNumbers = async (name: string) =>
    (await readFile(join(directory, "logs", name), "utf8"))
      .trimEnd()
      .split("\n")
      .map((line) => (JSON.parse(line) as { number: number }).number);
  const names = (await readdir(join(directory, "logs"))).sort();
  assert.deepEqual(names, ["node.log", "node.log.1", "node.log.2"]);
  assert.deepEqual(await Promise.all(names.map(readNumbers)), [
    [9, 10, 11],
    [6, 7, 8],
    [3, 4, 5],
  ]);
});

test("appends to the file of an earlier run", async (t) => {
  const path = join(await temporaryDirectory(t), "node.log");
  await writeFile(path, "before\n");
  rotatingFile(path, { maximumSize: "64Ki", backups: 0 }).write("after\n");
  assert.equal(await readFile(path, "utf8"), "before\nafter\n");
});

test("drops lines on a full disk without failing the caller", { skip: process.platform !== "linux" }, () => {
  rotatingFile("/dev/full", { maximumSize: "64Ki", backups: 0 }).write("lost\n");
  nonBlockingOutput(openSync("/dev/full", "a")).write("waits\n");
});

test("keeps writing to the same file if rotation fails", async (t) => {
  const path = join(await temporaryDirectory(t), "node.log");
  const stream = rotatingFile(path, { maximumSize: "1Ki", backups: 1 });
  // The rotation fails because a directory exists at that path.
  await mkdir(`${path}.next`);
  const line = `${"x".repeat(1000)}\n`;
  stream.write(line);
  stream.write(line);
  assert.equal(await readFile(path, "utf8"), line.repeat(2));
});

test("stdout preserves the line order under bursts", async (t) => {
  const path = join(await temporaryDirectory(t), "output");
  const file = await open(path, "a");
  const lines = Array.from({ length: 1000 }, (_, number) => `${number}\n`);
  const output = nonBlockingOutput(file.fd);
  for (const line of lines) output.write(line);
  let text = "";
  while (text.length < lines.join("").length) text = await readFile(path, "utf8");
  await file.close();
  assert.equal(text, lines.join(""));
});
