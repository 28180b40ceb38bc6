/** Runbooks of the artifacts workload, on three members that store blocks on small disks. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { globSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { fillDisk, mountDisk, unmountDisk } from "../support/disk.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { readPage } from "./page.ts";
import { RunbookRunner } from "./runbook-runner.ts";

test("artifacts", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const folder = cleanup.use(temporaryFolder()).path;
  const disks = [1, 2, 3].map((number) => join(folder, `disk-${number}`));
  for (const disk of disks) {
    await mkdir(disk);
    await mountDisk(disk, "64m");
    cleanup.defer(() => unmountDisk(disk));
  }
  const runner = await RunbookRunner.start(t, {
    system: "maif",
    node: (position) => ({
      artifacts: {
        consistency_level: "all",
        storage: { directory: disks[position] },
        failure_detection: { interval: "500ms" },
      },
    }),
  });
  cleanup.defer(runner.observed.stop);
  const { cluster } = runner.observed;
  const url = (id: string, name: string): string => `${cluster.setup(id).url}/api/v1/artifacts/${name}`;
  const push = async (name: string, body = randomBytes(1024)): Promise<number> => {
    const response = await fetch(url("node-1", name), { method: "PUT", body });
    await response.arrayBuffer();
    return response.status;
  };
  const scrub = (id: string): Promise<unknown> =>
    cluster.expectOk(id, "/api/v1/artifacts/-/scrub", { method: "POST", headers: runner.admin });

  const content = randomBytes(1024);
  const original = join(folder, "original");
  await writeFile(original, content);
  assert.equal(await push("demo/file", content), 201);
  const copies = globSync(join(folder, "disk-*/blocks/*/*", hash("sha256", content))).sort();
  assert.equal(copies.length, 3);
  const corrupt = async (files: readonly string[]): Promise<void> => {
    for (const file of files) await writeFile(file, randomBytes(content.length));
    await scrub("node-1");
  };

  // Most of these alerts end with their rate window, so `stays` lets them share one wait at the end.
  await runner.follow({ alert: "ArtifactBlocksCorrupted", cause: () => corrupt(copies.slice(0, 1)), stays: true });

  await runner.follow({
    alert: "ArtifactBlocksMissing",
    cause: () => corrupt(copies),
    names: { FILE: original, NAME: "demo/file" },
    actions: { "then scrub each member": () => Promise.all(cluster.others().map(scrub)) },
    stays: true,
  });
  for (const id of cluster.others()) {
    assert.deepEqual(Buffer.from(await (await fetch(url(id, "demo/file"))).arrayBuffer()), content);
  }

  let fillers: (() => Promise<void>)[] = [];
  await runner.follow({
    alert: "ArtifactDiskSpace",
    labels: { severity: "critical" },
    cause: async () => {
      fillers = await Promise.all(disks.map(fillDisk));
      assert.equal(await push("demo/rejected"), 507);
    },
    actions: { "remove other files": () => Promise.all(fillers.map((remove) => remove())) },
    stays: true,
  });

  const pushing = cleanup.use(setInterval(() => void push("demo/steady").catch(() => undefined), 500));
  await runner.follow({ alert: "ArtifactReplicasDegraded", cause: () => cluster.stop("node-3"), stays: true });
  await runner.follow({
    alert: "ArtifactStorageErrors",
    labels: { operation: "write" },
    cause: () => undefined,
    actions: {
      "start the members that are down": async () => {
        cluster.launch("node-3");
        await cluster.ready();
      },
    },
  });
  clearInterval(pushing);
  assert.equal(await push("demo/recovered"), 201);

  await t.test("the commands of runbooks whose scenario is not reproduced", async () => {
    for (const alert of ["ArtifactScrubOverdue", "ArtifactGarbageCollectionOverdue"]) {
      for (const block of (await readPage(alert)).blocks) await runner.take(block, { alert });
    }
  });
});
