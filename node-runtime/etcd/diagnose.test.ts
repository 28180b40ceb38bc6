/** Tests the diagnosis of etcd exits and the relay of its output. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { recordingLog } from "../node/testing/in-process-node.ts";
import { ProcessOutput } from "../process/child-process.ts";
import { diagnose, LogRelay } from "./diagnose.ts";
import { testPlan } from "./testing/managed-etcd.ts";

const plan = testPlan("/data", { ports: [2379, 2380] });

function diagnoseCode(...lastLines: string[]): string {
  return diagnose({ code: 1, signal: null, lastLines }, plan).code;
}

test("diagnoses the fatal line, not earlier warnings", () => {
  const full = "fatal: failed to commit tx: write /data/etcd/member/snap/db: no space left on device";
  const refused = "warn: rejected connection on client endpoint: tls: client didn't provide a certificate";
  assert.equal(diagnoseCode(refused, full), "etcd-disk-full");
  assert.equal(diagnoseCode(refused), "etcd-failed");
  assert.equal(diagnoseCode("warn: request cluster ID mismatch", "panic: assertion failed"), "etcd-failed");
  assert.equal(
    diagnoseCode("error: setting up serving from embedded etcd failed.: http: Server closed"),
    "etcd-failed",
  );
  assert.equal(
    diagnoseCode("fatal: failed to list data directory: open /data/etcd: permission denied"),
    "etcd-permission",
  );
  assert.equal(
    diagnoseCode("warn: server error: the member has been permanently removed from the cluster"),
    "etcd-member-removed",
  );
  assert.equal(diagnoseCode("warn: failed to verify flags: unknown"), "etcd-config-refused");
});

test("names the signal if etcd exits without output", () => {
  const { code, message } = diagnose({ code: null, signal: "SIGKILL", lastLines: [] }, plan);
  assert.deepEqual([code, message], ["etcd-failed", "etcd was killed by SIGKILL"]);
});

test("relays chunked output with mapped levels and does not retain stack traces", () => {
  const { log, records } = recordingLog();
  const relay = new LogRelay(log);
  const output = new ProcessOutput(relay.take);
  const lines = [
    '{"level":"warn","ts":"t","caller":"a.go:1","msg":"slow","local-member-id":"abc","took":"1s"}',
    '{"level":"warn","ts":"t","msg":"simple token is not cryptographically signed"}',
    '{"level":"fatal","ts":"t","msg":"failed","error":"no space left on device","stacktrace":"long"}',
    "panic: failed",
    "goroutine 1 [running]:",
    "main.main()",
    '{"level":"info","msg":"after"}',
    '{"level":"info","logger":"raft","msg":"abc became leader at term 2"}',
  ].join("\n");
  for (let begin = 0; begin < lines.length; begin += 7) output.write(lines.slice(begin, begin + 7));
  output.end();
  assert.deepEqual(output.lastLines, ["warn: slow", "fatal: failed: no space left on device", "panic: failed"]);
  assert.equal(relay.memberId, "abc");
  assert.deepEqual(
    records.map(({ level }) => level),
    [40, 20, 50, 50, 20, 20, 20, 30],
  );
  assert.deepEqual(records[2]?.["etcd"], { error: "no space left on device" });
});

test("retains only the last lines", () => {
  const output = new ProcessOutput(new LogRelay(recordingLog().log).take);
  for (let number = 0; number < 100; number += 1) output.write(`line ${number} ${"x".repeat(2_000)}\n`);
  assert.equal(output.lastLines.length, 20);
  assert.ok(output.lastLines.every((line) => line.length <= 500));
});
