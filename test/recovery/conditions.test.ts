/** Every recovery condition on real nodes: the real command detects it by name, and repairs it if that is safe. */
import assert from "node:assert/strict";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { corruptFile, findingNames, RecoveryCluster } from "./recovery-cluster.ts";
import { until } from "../support/until.ts";

/** Logs the duration of a step. */
async function timed(t: TestContext, what: string, work: () => Promise<void>): Promise<void> {
  const begin = performance.now();
  await work();
  t.diagnostic(`${what}: ${((performance.now() - begin) / 1000).toFixed(1)} s`);
}

async function largestFile(directory: string): Promise<string> {
  const paths = (await readdir(directory)).map((name) => join(directory, name));
  const sizes = await Promise.all(paths.map(async (path) => ({ path, size: (await stat(path)).size })));
  return sizes.sort((a, b) => b.size - a.size)[0]?.path ?? "";
}

test("a member's crash, hang, corrupted WAL and corrupted database are detected and repaired without data loss", async (t) => {
  const running = await RecoveryCluster.start(t, 3);
  for (let count = 0; count < 50; count += 1) await running.write("node-1", `before-${count}`, "x".repeat(500));

  await timed(t, "healthy", async () => {
    const diagnosis = await running.recover("node-1");
    assert.deepEqual([diagnosis.healthy, diagnosis.code, diagnosis.findings], [true, 0, []], diagnosis.stdout);
  });

  await timed(t, "process-crash", async () => {
    await running.kill("node-3");
    const seen = await running.recover("node-3");
    assert.deepEqual(findingNames(seen), ["process-crash node-3"], seen.stdout);
    assert.equal(seen.code, 1);
    assert.equal(seen.findings[0]?.done, null);
    // From another host this could be a graceful stop, and the report notes that.
    const [far, acted] = await Promise.all([running.recover("node-1"), running.recover("node-3", "--act")]);
    assert.ok(
      far.findings.every(({ action }) => action === null),
      far.stdout,
    );
    assert.equal(acted.findings[0]?.done?.ok, true, acted.stdout + acted.stderr);
    await running.ready();
    await running.write("node-1", "after-crash", "1");
  });

  await timed(t, "deadlock", async () => {
    await running.signal("node-3", "SIGSTOP");
    const acted = await running.recover("node-3", "--act");
    assert.ok(findingNames(acted).includes("deadlock node-3"), acted.stdout);
    assert.equal(
      acted.findings.find(({ condition }) => condition === "deadlock")?.done?.ok,
      true,
      acted.stdout + acted.stderr,
    );
    await running.ready();
    await running.write("node-1", "after-hang", "1");
  });

  await timed(t, "log-corruption", async () => {
    await running.stop("node-2");
    const stopped = await running.recover("node-2");
    assert.ok(!findingNames(stopped).some((name) => name.endsWith("node-2")), stopped.stdout);
    await running.write("node-1", "without-2", "1");
    const log = await largestFile(join(running.setup("node-2").dataDirectory, "etcd", "member", "wal"));
    await corruptFile(log, 20_000, 64);
    const acted = await running.recover("node-2", "--act");
    assert.deepEqual(findingNames(acted), ["log-corruption node-2"], acted.stdout);
    // The reason varies with the part of a record that lies at this offset: its frame, its fields or its padding.
    assert.match(
      acted.findings[0]?.evidence[0] ?? "",
      /\.wal is corrupted at byte \d+: (?:checksum mismatch|a record (?:cannot be decoded|extends past the end|has invalid padding|is missing))/,
    );
    assert.equal(acted.findings[0]?.done?.ok, true, acted.stdout + acted.stderr);
    await running.ready();
    await running.assertNoDataLoss();
  });

  await timed(t, "database-corruption", async () => {
    await running.kill("node-1");
    const database = join(running.setup("node-1").dataDirectory, "etcd", "member", "snap", "db");
    for (let page = 2; page < 12; page += 1) await corruptFile(database, page * 4096, 4096);
    const acted = await running.recover("node-1", "--act");
    assert.deepEqual(findingNames(acted), ["database-corruption node-1"], acted.stdout);
    assert.equal(acted.findings[0]?.done?.ok, true, acted.stdout + acted.stderr);
    await running.ready();
    const kept = await readdir(join(running.setup("node-1").dataDirectory, "recovery"));
    assert.ok(
      kept.some((name) => name.startsWith("replaced-")),
      kept.join(),
    );
  });

  await timed(t, "quorum-lost", async () => {
    const [first = "", second = ""] = running.others("node-1");
    await Promise.all([running.kill(first), running.kill(second)]);
    const lost = await running.recover("node-1", "--act");
    assert.equal(findingNames(lost)[0], "quorum-lost cluster", lost.stdout);
    assert.equal(lost.findings[0]?.action, null);
    assert.match(lost.findings[0].guide.join("\n"), /force-single[^]*restore-data/);
    await Promise.all([running.launch(first), running.launch(second)]);
    await running.ready();
  });

  await running.assertNoDataLoss();
  await running.recover("node-1");
  const events = await running.events("node-1");
  t.diagnostic(
    events.map((event) => `${event.condition} ${event.node ?? "-"} ${event.outcome} ${event.action}`).join("; "),
  );
  for (const condition of ["process-crash", "deadlock", "log-corruption", "database-corruption"]) {
    for (const outcome of ["found", "succeeded"]) {
      assert.ok(
        events.some((event) => event.condition === condition && event.outcome === outcome),
        `${condition} ${outcome}`,
      );
    }
  }
});

test("a full quota: history is compacted, databases are defragmented, and the cluster accepts writes again", async (t) => {
  const running = await RecoveryCluster.start(t, 3, {
    consensus: { quota: "64Mi" },
    tasks: { key_value: { max_value_size: "1Mi" } },
  });
  await running.write("node-1", "kept", "1");
  const value = "x".repeat(1_000_000);
  let written = 0;
  await until("the quota is used up", 360_000, async () => {
    written += 1;
    const path = `/api/v1/kv/large-${written}`;
    const { status, body } = await running.request("node-1", path, { method: "PUT", body: value });
    return status >= 400 && /quota|space/i.test(JSON.stringify(body)) ? true : undefined;
  });
  const found = await running.recover("node-2");
  assert.ok(
    findingNames(found).some((name) => name.startsWith("resource-exhaustion")),
    found.stdout,
  );
  for (let number = 1; number <= written; number += 1) {
    await running.request("node-1", `/api/v1/kv/large-${number}`, { method: "DELETE" });
  }
  const acted = await running.recover("node-2", "--act");
  assert.ok(
    acted.findings.some(({ done }) => done?.ok === true),
    acted.stdout + acted.stderr,
  );
  await running.write("node-3", "after", "1");
  await running.assertNoDataLoss();
});
