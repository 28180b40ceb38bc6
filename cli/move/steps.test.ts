/** The cases that real clusters do not produce on demand. test/procedures/move.test.ts has the operator's mistakes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { dataDigestPath, readOnlyPath } from "@quorumkit/schema/internal/node-api/move.ts";
import { ApiError } from "../doctor/deployment/client.ts";
import type { ClusterApi } from "./connect.ts";
import { startMove, verifyMove } from "./steps.ts";

const listPath = "/api/v1/backups?kind=full";
const backupPath = "/api/v1/backups";
const log = (): void => undefined;
const writable = { read_only: null };
const readOnlyAt = (revision: number) => ({ read_only: { since: "2026-11-21T08:00:00Z", revision, moved_to: null } });
const httpError = (status: number) => new ApiError({ status, body: {}, text: "", headers: {} });

function listing(...backups: [timeline: string, revision: number][]) {
  const records = backups.map(([timeline, revision]) => ({ id: `full-${revision}`, timeline, to_revision: revision }));
  return { place: "s3://backups/orders", timeline: "own", failure: null, running: null, backups: records };
}

/** Each request takes the next response of its path. */
function fakeCluster(stack: string, responses: Record<string, unknown[]>): ClusterApi {
  return {
    stack,
    call: <Body>(path: string) => {
      const response = responses[path]?.shift() ?? assert.fail(`unexpected request for ${path}`);
      return response instanceof Error ? Promise.reject(response) : Promise.resolve(response as Body);
    },
  };
}

test("start waits through timeouts for a backup of its own timeline that began after the writes stopped", async () => {
  const backupResponses = [httpError(504), {}];
  const source = fakeCluster("prod", {
    [readOnlyPath]: [writable],
    [`${readOnlyPath}/enable`]: [readOnlyAt(10)],
    [listPath]: [listing(), listing(["other", 99]), listing(["own", 9]), listing(["own", 10])],
    [backupPath]: backupResponses,
  });
  assert.equal(await startMove(source, log), "s3://backups/orders");
  assert.deepEqual(backupResponses, []);
});

test("if the last backup fails, start says that the source is still read-only", async () => {
  const source = fakeCluster("prod", {
    [readOnlyPath]: [writable],
    [`${readOnlyPath}/enable`]: [readOnlyAt(10)],
    [listPath]: [listing(), listing()],
    [backupPath]: [httpError(502)],
  });
  await assert.rejects(startMove(source, log), /prod is still read-only.*move cancel --stack prod/);
});

test("start does not stop the writes of a source whose backups fail, or that runs an earlier release", async () => {
  const failing = fakeCluster("prod", { [readOnlyPath]: [writable], [listPath]: [{ failure: "the disk is full" }] });
  await assert.rejects(startMove(failing, log), /nothing was changed.*the disk is full/);
  await assert.rejects(startMove(fakeCluster("prod", { [readOnlyPath]: [httpError(404)] }), log), /earlier release/);
});

test("verify fails if the copy was not restored", async () => {
  const source = fakeCluster("prod", { [readOnlyPath]: [readOnlyAt(10)] });
  const copy = fakeCluster("new", { [readOnlyPath]: [writable], [`${dataDigestPath}/restored`]: [{ restored: null }] });
  await assert.rejects(verifyMove(source, copy, log), /new was not restored/);
});

test("verify fails if the source was writable during the comparison", async () => {
  const source = fakeCluster("prod", {
    [readOnlyPath]: [readOnlyAt(10), readOnlyAt(12)],
    [dataDigestPath]: [
      { keys: 1, digest: "a", next: "kv/b" },
      { keys: 1, digest: "b", next: null },
    ],
  });
  const copy = fakeCluster("new", {
    [readOnlyPath]: [writable],
    [`${dataDigestPath}/restored`]: [{ restored: { backup: "full-10", keys: 2, digest: "b" } }],
    [listPath]: [listing()],
  });
  await assert.rejects(verifyMove(source, copy, log), /accepted writes during the comparison/);
});
