import assert from "node:assert/strict";
import { test } from "node:test";
import { backupConflict } from "@quorumkit/schema";
import type { MemberFacts } from "../identity/members.ts";
import type { ReadyResponse } from "../node/ready.ts";
import { bootstrapCheck } from "./bootstrap-check.ts";
import type { BackupsFinding } from "./read-backups.ts";

const plain = { config: { backup: { enabled: true } }, randomPassword: true, members: {} };
const restoring = { ...plain, config: { ...plain.config, restore: { from: "s3://backups/orders" } } };
const empty: MemberFacts = { id: "orders-1", data: "none" };
const running: MemberFacts = { id: "orders-1", data: "some" };
const rejected: BackupsFinding = { kind: "refused", code: "backup-wrong-key", message: "wrong password" };

/** Returns the failures and log lines of a check. */
async function check(
  member: MemberFacts | Error,
  finding: BackupsFinding,
  news: object,
  olds?: object,
): Promise<string[]> {
  const lines: string[] = [];
  const inspect = () => (member instanceof Error ? Promise.reject(member) : Promise.resolve([member]));
  const handler = bootstrapCheck({
    openMembers: () => ({ inspect, locations: [], records: [] }),
    readBackups: () => Promise.resolve(finding),
  });
  const log = (severity: string, message: string) => Promise.resolve(void lines.push(`${severity}: ${message}`));
  const failures = await handler.check?.({ urn: "", log, signal: new AbortController().signal }, olds && { ...olds }, {
    ...news,
  });
  return [...lines, ...(failures ?? []).map(({ reason }) => `error: ${reason}`)];
}

test("reports the backup that a new cluster will restore, or fails with the cause", async () => {
  assert.deepEqual(await check(empty, { kind: "ok", summary: "restores x", warnings: [] }, restoring), [
    "info: restores x",
  ]);
  assert.deepEqual(await check(empty, rejected, restoring), ["error: restore would fail: wrong password"]);
});

test("rejects an empty cluster whose backups know of data, unless another region may have it", async () => {
  const conflict: BackupsFinding = { kind: "refused", code: "backup-other-timeline", message: "restore them" };
  assert.match((await check(empty, conflict, plain)).join(), /^error: no member has data, .* back\. .*restore them$/);
  assert.deepEqual(await check(empty, conflict, { ...plain, members: { elsewhere: true } }), ["warning: restore them"]);
});

test("only warns if the backups cannot be read from this host", async () => {
  const [line = ""] = await check(empty, rejected, { ...restoring, unreachable: "/mnt is not on this host" });
  assert.match(line, /^warning: the backups could not be checked from this host: \/mnt is not on this host/);
});

test("does not fail because of restore if the cluster has data", async () => {
  assert.deepEqual(await check(running, rejected, restoring, restoring), []);
  assert.match((await check(running, rejected, restoring, plain)).join(), /^warning: restore has no effect/);
});

test("warns about a running cluster's backup conflict, and rejects adding restore to it", async () => {
  const blocked = { ...running, response: { ready: true, reasons: [backupConflict] } as ReadyResponse };
  assert.match((await check(blocked, rejected, plain, plain)).join(), /^warning: backups are stopped/);
  assert.match(
    (await check(blocked, rejected, restoring, plain)).join(),
    /^error: restore cannot replace a running cluster/,
  );
});

test("says so if the check cannot run", async () => {
  assert.match((await check(new Error("403"), rejected, plain)).join(), /^warning: the backups were not checked.*403/);
});
