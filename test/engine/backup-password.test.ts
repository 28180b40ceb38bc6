/** Rotates the backup password with `pulumi up`, as docs/key-rotation.md describes. */
import assert from "node:assert/strict";
import { rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { allEntries, folderSettings } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { findCredentialUrns } from "../../toolchain/installer/stack.mjs";
import { run } from "../support/command.ts";
import { findCommands } from "../support/markdown.ts";
import { freePortBlock } from "../support/ports.ts";
import { createProject } from "../support/pulumi-project.ts";
import { until } from "../support/until.ts";

const name = "orders";

function open(path: string, password: string) {
  return openRepository(folderSettings(path, { password, create: false }));
}

for (const members of [1, 3]) {
  test(`with members: ${members}, pulumi up succeeds only when every location has revoked the old password`, async (t) => {
    const project = await createProject();
    t.after(() => project.remove());
    const primary = join(project.directory, "primary");
    const copy = join(project.directory, "nas");
    const base = await freePortBlock(5, 10, members);
    const api = `http://127.0.0.1:${base}/api/v1`;
    const stack = await project.stack(name);
    const configure = (timeout: string): Promise<void> => {
      const single = { target: { kind: "single-node", single_node: { start_timeout: timeout } } };
      const clustered = {
        p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
        consensus: { client_port: base + 3, peer_port: base + 4 },
        target: { kind: "local-cluster", local_cluster: { port_step: 10, start_timeout: timeout } },
      };
      const backup = {
        enabled: true,
        delta: { interval: "5s" },
        storage: { type: "filesystem", path: primary },
        copies: [{ name: "nas", type: "filesystem", path: copy }],
      };
      const ports = { api: { port: base }, monitoring: { metrics_port: base + 1 } };
      const cluster = { name, system: "coordinator", preset: "development", members, backup };
      return project.write(name, { cluster: { ...cluster, ...ports, ...(members === 1 ? single : clustered) } });
    };
    const getPassword = async (): Promise<string> => String((await stack.outputs())["backupPassword"]?.value);
    const runCommands = (part: string): Promise<string> =>
      run("sh", ["-ec", findCommands("key-rotation", part)], {
        cwd: project.directory,
        env: { ...process.env, ...project.environment, PULUMI_SKIP_CONFIRMATIONS: "true" },
      });
    const writeAndBackUp = async (key: string): Promise<void> => {
      const headers = { "content-type": "application/json" };
      assert.ok((await fetch(`${api}/kv/${key}`, { method: "PUT", headers, body: "1" })).ok);
      const now = new Date().toISOString();
      await until("the copy has the write", 900_000, async () => {
        const { copies } = (await (await fetch(`${api}/backups`)).json()) as { copies: { covered_until?: string }[] };
        assert.ok((copies[0]?.covered_until ?? "") > now, JSON.stringify(copies));
        return true;
      });
    };

    await configure("5m");
    await stack.up();
    await writeAndBackUp("before");
    const old = await getPassword();
    const withOldKey = [await open(primary, old), await open(copy, old)];
    const urn = findCredentialUrns(await stack.exportStack()).find((each) => each.endsWith("-backup-password")) ?? "";

    await rename(copy, `${copy}-unmounted`);
    await until("the copy is unusable", 60_000, async () => {
      // The node recreates a missing directory.
      await rm(copy, { recursive: true, force: true });
      await writeFile(copy, "");
      return true;
    });
    await configure("20s");
    const failed = await project.pulumi("up", "--stack", name, "--yes", "--skip-preview", "--replace", urn);
    assert.notEqual(failed.code, 0, failed.text);
    assert.match(failed.text, /waiting for the new password to be stored in .*the copy nas/);
    const pending = (await runCommands("(.delete | not)")).trim();

    await rm(copy);
    await rename(`${copy}-unmounted`, copy);
    await configure("5m");
    await stack.up();
    for (const path of [copy, primary]) await assert.rejects(open(path, old), { code: "backup-wrong-key" });
    assert.equal(await getPassword(), pending);

    const printed = await runCommands("-backup-password");
    const password = await getPassword();
    assert.equal(printed.trim().split("\n").at(-1), password);
    for (const path of [copy, primary]) await assert.rejects(open(path, pending), { code: "backup-wrong-key" });

    await writeAndBackUp("after");
    for (const [index, path] of [primary, copy].entries()) {
      const repository = await open(path, password);
      const point = await repository.find({ backupId: "latest" });
      const keys = (await allEntries((await repository.open(point)).entries())).map(({ key }) => key);
      assert.deepEqual(
        keys.filter((key) => key.startsWith("kv/")),
        ["kv/after", "kv/before"],
      );
      await assert.rejects(async () => withOldKey[index]?.open(point), /no identity matched/);
    }
    assert.ok(!(failed.text + (await project.readBackend())).includes(password), "the password leaked");
  });
}
