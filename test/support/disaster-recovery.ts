/** Runs the examples and commands of docs/restore.md. Only addresses, ports, regions and credentials are replaced. */
import assert from "node:assert/strict";
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { layer } from "@quorumkit/schema";
import { parse } from "yaml";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { folderSettings } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { tryRun } from "./command.ts";
import { findCommands } from "./markdown.ts";
import { type Changes, createProject, type Project } from "./pulumi-project.ts";
import { root } from "./toolchain.ts";
import { until } from "./until.ts";
import { type S3Server, startS3Server } from "./versitygw.ts";

const page = await readFile(join(root, "docs", "restore.md"), "utf8");

/** Returns the first code block in a language under a heading. */
function block(heading: string, language: string): string {
  const [, section = ""] = page.split(new RegExp(`^#+ ${heading}\\n`, "m"));
  const text = new RegExp(`\`\`\`${language}\\n([^]*?)\`\`\``).exec(section)?.[1];
  assert.ok(text !== undefined, `docs/restore.md has no ${language} block under "${heading}"`);
  return text;
}

export class DisasterRecovery {
  readonly project: Project;
  readonly buckets: S3Server;
  readonly #t: TestContext;
  readonly #written = new Map<string, unknown>();

  private constructor(t: TestContext, project: Project, buckets: S3Server) {
    this.#t = t;
    this.project = project;
    this.buckets = buckets;
  }

  /** @param host a local address that the nodes can reach */
  static async open(t: TestContext, host = "127.0.0.1"): Promise<DisasterRecovery> {
    const project = await createProject();
    t.after(() => project.remove());
    const buckets = await startS3Server({ host });
    t.after(() => buckets.stop());
    await buckets.createBucket("acme-backups");
    return new DisasterRecovery(t, project, buckets);
  }

  /** Writes the stack file of the example under a heading. */
  async write(stack: string, heading: string, changes: Changes): Promise<void> {
    const { config } = parse(block(heading, "yaml")) as { config: { "quorumkit:cluster": Changes } };
    const { accessKeyId, secretAccessKey } = this.buckets.owner;
    const storage = {
      endpoint: this.buckets.url,
      region: "us-east-1",
      access_key_id: accessKeyId,
      secret_access_key: secretAccessKey,
    };
    const backup = { storage, delta: { interval: "5s" } };
    await this.project.write(stack, { cluster: layer(config["quorumkit:cluster"], { backup }, changes) });
  }

  /**
   * Runs the commands under a heading, which must succeed.
   * @returns their output
   */
  runSection(heading: string): Promise<string> {
    return this.#run(block(heading, "sh"));
  }

  /** Follows docs/key-rotation.md, and saves the new password. The old one must be revoked when `pulumi up` returns. */
  async rotatePassword(): Promise<void> {
    const password = (await readFile(join(this.project.directory, "backup-password.txt"), "utf8")).trim();
    const settings = folderSettings(this.buckets.bucketFolder("acme-backups"), { password, create: false });
    await (await openRepository(settings)).close();
    await this.#run(`export PULUMI_SKIP_CONFIRMATIONS=true\n${findCommands("key-rotation", "-backup-password")}`);
    await assert.rejects(openRepository(settings), { code: "backup-wrong-key" });
    await this.runSection("Before you need it");
  }

  async #run(commands: string): Promise<string> {
    const { directory, environment } = this.project;
    const options = { cwd: directory, env: { ...process.env, ...environment }, timeout: 600_000 };
    const { code, stdout, stderr } = await tryRun("sh", ["-ec", commands], options);
    assert.equal(code, 0, stdout + stderr);
    return stdout + stderr;
  }

  /** Creates the stack `prod`, and saves its password. */
  async deploy(heading: string, changes: Changes): Promise<void> {
    await this.write("prod", heading, changes);
    await (await this.project.stack("prod")).up({ color: "never" });
    await this.runSection("Before you need it");
  }

  async address(stack = "prod"): Promise<string> {
    return (await this.project.pulumi("stack", "output", "--stack", stack, "address")).text.trim();
  }

  /** Writes keys in a full backup and in the deltas after it, and waits until all are in the bucket. */
  async fill(address: string): Promise<void> {
    const fulls = (): Promise<string[]> => readdir(join(this.buckets.bucketFolder("acme-backups"), "orders", "full"));
    await until("the first backup is stored", 180_000, async () =>
      (await fulls()).find((name) => name.endsWith(".json")),
    );
    for (let index = 0; index < 100; index += 1) await this.put(address, `order-${index}`, { index, text: "é\n" });
    await this.waitForBackup();
  }

  async put(address: string, key: string, value: unknown): Promise<void> {
    const request = { method: "PUT", headers: { "content-type": "application/json" }, body: JSON.stringify(value) };
    const revision = await until(`${key} is written`, 90_000, async () => {
      const response = await fetch(`${address}/api/v1/kv/${key}`, request);
      assert.ok(response.ok, `PUT ${key}: ${response.status}`);
      return ((await response.json()) as { mod_revision: number }).mod_revision;
    });
    this.#written.set(key, value);
    this.#revision = revision;
  }

  #revision = 0;

  /** Waits until a backup has the last write. The name of a backup ends with its revision and a random suffix. */
  async waitForBackup(): Promise<void> {
    await until("the last write is backed up", 540_000, async () => {
      const names = await readdir(this.buckets.bucketFolder("acme-backups"), { recursive: true });
      return names.find((name) => Number(/-(\d+)-[0-9a-f]{4}\.json$/.exec(name)?.[1]) >= this.#revision);
    });
  }

  /** Deletes the Pulumi state and every local file of the stacks. */
  async loseState(): Promise<void> {
    for (const path of ["backend/.pulumi", "state"]) {
      await rm(join(this.project.directory, path), { recursive: true, force: true });
    }
  }

  /** Follows the procedure for a total loss. */
  async recover(): Promise<void> {
    const printed = await this.runSection("Recover from a total loss");
    const preview = /restores full-\S+ .*from s3:\/\/acme-backups\/orders: .* ago\)/.exec(printed)?.[0];
    assert.ok(preview !== undefined, printed);
    this.#t.diagnostic(preview);
    const password = (await readFile(join(this.project.directory, "backup-password.txt"), "utf8")).trim();
    assert.ok(
      !printed.includes(password) && !(await this.project.readBackend()).includes(password),
      "the password leaked",
    );
  }

  /** Checks that the cluster has exactly the keys that were written. */
  async assertAllKeys(address: string): Promise<void> {
    const { entries } = await until("the keys are listed", 90_000, async () => {
      const response = await fetch(`${address}/api/v1/kv?limit=1000`);
      assert.ok(response.ok, `GET /api/v1/kv: ${response.status}`);
      return (await response.json()) as { entries: { key: string; value: unknown }[] };
    });
    assert.ok(this.#written.size > 0);
    assert.deepEqual(new Map(entries.map(({ key, value }) => [key, value])), this.#written);
  }

  async assertNoChanges(): Promise<void> {
    const { code, text } = await this.project.pulumi("preview", "--stack", "prod", "--expect-no-changes");
    assert.equal(code, 0, text);
  }
}
