/** The steps that the Docker and Kubernetes tests of `quorumkit recover` share. The cluster is `orders`, with three members. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { kit } from "../../toolchain/release/kit/paths.ts";
import { tryRun, type CommandResult } from "./command.ts";
import { packKit } from "./packed-kit.ts";
import { root } from "./toolchain.ts";
import { readValue } from "./under-load.ts";
import { timed, until } from "./until.ts";

// The bundle, because it has only some of the Kubernetes client's classes.
const cli = join(kit, "cli", "quorumkit.mjs");
const timeout = 15 * 60_000;

export class RecoverScenario {
  readonly #stack: Stack;
  readonly #written = new Map<string, string>();

  private constructor(stack: Stack) {
    this.#stack = stack;
  }

  static async create(stack: Stack): Promise<RecoverScenario> {
    await packKit();
    return new RecoverScenario(stack);
  }

  get #options(): { cwd: string; env: NodeJS.ProcessEnv; timeout: number } {
    const { workDir, envVars } = this.#stack.workspace;
    return { cwd: workDir, env: { ...process.env, ...envVars }, timeout };
  }

  #commandLine([subcommand = "diagnose", ...rest]: readonly string[]): string[] {
    return [cli, "recover", subcommand, "--stack", this.#stack.name, ...rest];
  }

  recover(...args: string[]): Promise<CommandResult> {
    return tryRun(process.execPath, this.#commandLine(args), this.#options);
  }

  start(...args: string[]): Promise<CommandResult> {
    return tryRun(process.execPath, [cli, "start", "--stack", this.#stack.name, ...args], this.#options);
  }

  /** Kills the command as soon as it prints this text, so that it cannot clean up. */
  async killAt(text: string, ...args: string[]): Promise<void> {
    const child = spawn(process.execPath, this.#commandLine(args), this.#options);
    let printed = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (chunk: string) => {
        printed += chunk;
        if (printed.includes(text)) child.kill("SIGKILL");
      });
    }
    await once(child, "close");
    assert.ok(printed.includes(text), printed);
  }

  /**
   * Runs the `quorumkit recover` commands of a page under docs/.
   * @returns their output
   */
  async runPageCommands(t: TestContext, page: string): Promise<string> {
    const text = await readFile(join(root, "docs", page), "utf8");
    const commands = [...text.matchAll(/^ *npx quorumkit (recover .*)$/gm)].map(([, command = ""]) => command);
    assert.ok(commands.length > 0, `${page} has no commands`);
    let printed = "";
    for (const command of commands) {
      const script = `"$0" "$1" ${command.replace("--stack prod", `--stack ${this.#stack.name}`)}`;
      const run = (): Promise<CommandResult> => tryRun("sh", ["-c", script, process.execPath, cli], this.#options);
      const { code, stdout, stderr } = await timed(t, command, run);
      printed += `$ ${command}\n${stdout}${stderr}`;
      assert.equal(code, 0, printed);
    }
    t.diagnostic(printed);
    return printed;
  }

  async writeKeys(address: string, count: number): Promise<void> {
    for (let left = count; left > 0; left -= 1) {
      const key = `key-${this.#written.size}`;
      const value = `value-${this.#written.size}`;
      const request = {
        method: "PUT",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(value),
      };
      await until(`${key} is written`, 90_000, async () => {
        const response = await fetch(`${address}/api/v1/kv/${key}`, request);
        assert.ok(response.ok, await response.text());
        return true;
      });
      this.#written.set(key, value);
    }
  }

  async assertAllKeys(address: string): Promise<void> {
    assert.ok(this.#written.size > 0);
    for (const [key, value] of this.#written) assert.equal(await readValue(address, key), value, key);
  }

  /** After a recovery, `pulumi up` may record the new cluster ID, but it must not touch a member. */
  async assertNoDrift(): Promise<void> {
    const { summary, stdout } = await this.#stack.up({ color: "never" });
    const { same, update = 0, ...others } = summary.resourceChanges ?? {};
    assert.ok(same !== undefined, stdout);
    assert.deepEqual(others, {}, stdout);
    assert.equal(update, /(?:ClusterMembers|MembersReady) .*updated/.test(stdout) ? 1 : 0, stdout);
  }

  async assertRejectsHealthyCluster(): Promise<void> {
    const rejected = await this.recover("quorum", "--yes", "--force");
    assert.equal(rejected.code, 1, rejected.stdout);
    assert.match(rejected.stderr, /The cluster has a quorum/);
    const unknown = await this.recover("replace", "--member", "orders-9", "--yes");
    assert.equal(unknown.code, 1, unknown.stdout);
    assert.match(unknown.stderr, /has no member orders-9/);
  }
}
