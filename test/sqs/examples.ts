/** Runs the programs of docs/sqs.md. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import { run } from "../support/command.ts";
import { root } from "../support/toolchain.ts";
import type { Environment } from "./deployment.ts";
import { python } from "./python.ts";

/** Returns the first code block under a heading. */
export function readExample(heading: string): string {
  const pattern = new RegExp(`^##+ ${heading}\n.*?^\`\`\`\\w+\n(.*?)^\`\`\`$`, "ms");
  const [, program] = pattern.exec(readFileSync(join(root, "docs/sqs.md"), "utf8")) ?? [];
  assert.ok(program, heading);
  return program;
}

export interface Worker {
  /** The orders that it has processed, including repeats. */
  shipped: string[];
  /** All other output. */
  log: string[];
  isRunning: () => boolean;
  /** Resolves with the exit code. */
  ended: Promise<unknown>;
}

export function startWorker(t: TestContext, command: string, args: string[], cwd: string, env: Environment): Worker {
  const child = spawn(command, args, { cwd, env, stdio: ["ignore", "pipe", "pipe"], detached: true });
  const ended = once(child, "exit").then(([code]: unknown[]) => code);
  const worker: Worker = {
    shipped: [],
    log: [],
    isRunning: () => (child.exitCode ?? child.signalCode) === null,
    ended,
  };
  for (const stream of [child.stdout, child.stderr]) {
    createInterface(stream).on("line", (line) => {
      const [, order] = /\bshipped (.+)$/.exec(line) ?? [];
      if (order === undefined) worker.log.push(line);
      else worker.shipped.push(order);
    });
  }
  t.after(async () => {
    // The process group includes Celery's pool.
    if (worker.isRunning() && child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    await ended;
  });
  return worker;
}

/** Writes the module `tasks` to the home folder, for workers and producers. */
function writeTasks({ HOME }: Environment): void {
  writeFileSync(join(HOME, "tasks.py"), readExample("Celery"));
}

/** Runs the guide's command on a copy of certifi in the home folder, where Python finds it first. */
async function trustCa(env: Environment): Promise<void> {
  const { AWS_CA_BUNDLE: caFile, HOME: cwd } = env;
  if (caFile === undefined) return;
  const certifi = await run(python, ["-I", "-c", "import certifi; print(certifi.__path__[0], end='')"], { env });
  cpSync(certifi, join(cwd, "certifi"), { recursive: true });
  cpSync(caFile, join(cwd, "ca.crt"));
  const PATH = `${dirname(python)}:${env["PATH"]}`;
  await run("sh", ["-ec", readExample("Trust the cluster's CA")], { cwd, env: { ...env, PATH } });
}

export async function startCelery(t: TestContext, env: Environment): Promise<Worker> {
  writeTasks(env);
  await trustCa(env);
  const args = ["-m", "celery", "-A", "tasks", "worker", "--concurrency=2", "--prefetch-multiplier=20"];
  return startWorker(t, python, args, env.HOME, env);
}

/** Starts a worker that polls with boto3. */
export function startBlockingCelery(t: TestContext, env: Environment): Worker {
  writeTasks(env);
  return startWorker(t, python, ["-c", readExample("Survive network errors")], env.HOME, env);
}

export async function sendCeleryTask(env: Environment, order: string): Promise<void> {
  await run(python, ["-c", `import tasks; tasks.ship.delay("${order}")`], { env, cwd: env.HOME });
}

export function startConsumer(t: TestContext, env: Environment): Worker {
  return startWorker(t, process.execPath, ["--input-type=module", "-e", readExample("sqs-consumer")], root, env);
}
