import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { openRepository } from "../repository/open.ts";
import {
  createDelta,
  createImage,
  encodedChanges,
  folderSettings,
  testWriter,
} from "../repository/testing/fixtures.ts";
import { planBootstrap } from "./bootstrap.ts";

test("restore.round_down selects the state before a write whose time is uncertain", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-bootstrap-"));
  t.after(() => rm(directory, { recursive: true }));
  const start = new Date("2026-01-01T00:00:00Z");
  const repository = await openRepository(folderSettings(directory, { storage: { encryption: false } }));
  await repository.writeFull(createImage(new Map(), 10, start), testWriter);
  const slowWrite = { revision: 11, earliest: +start, at: +start + 1_000, changes: [{ key: "kv/a", value: "1" }] };
  await repository.writeDelta({ ...createDelta(11, start, [[]]), changes: [encodedChanges([slowWrite])] }, testWriter);
  await repository.close();
  const findRevision = async (options: object): Promise<number> => {
    const restore = { from: join(directory, "orders"), at: "2026-01-01T00:00:00.500Z", ...options };
    const { value } = readNodeConfig({ system: "coordinator", node: { id: "n1" }, restore });
    assert.ok(value?.restore);
    return (await planBootstrap(value, value.restore)).revision;
  };
  await assert.rejects(findRevision({}), /set restore\.round_down/);
  assert.equal(await findRevision({ round_down: true }), 10);
});
