/** Runs the programs of docs/sqs.md. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import { root } from "../support/toolchain.ts";
import type { Environment } from "./deployment.ts";
import { python } from "./python.ts";

/** Returns the first code block under a heading. */
export function readExample(heading: string): string {
  const pattern = new RegExp(`^## ${heading}\n.*?^\`\`\`\\w+\n(.*?)^\`\`\`$`, "ms");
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

/** Also writes the module `tasks` to the home folder, for producers. */
export function startCelery(t: TestContext, env: Environment, { exitsOnFailedPoll = false } = {}): Worker {
  const program = readExample("Celery");
  const unpatched = program.replace(/^Channel\._on_messages_ready = .*$/m, "");
  assert.notEqual(unpatched, program);
  writeFileSync(join(env.HOME, "tasks.py"), exitsOnFailedPoll ? unpatched : program);
  return startWorker(
    t,
    python,
    ["-m", "celery", "-A", "tasks", "worker", "--concurrency=2", "--prefetch-multiplier=20"],
    env.HOME,
    env,
  );
}

export function startConsumer(t: TestContext, env: Environment): Worker {
  return startWorker(t, process.execPath, ["--input-type=module", "-e", readExample("sqs-consumer")], root, env);
}
