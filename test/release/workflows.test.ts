/** This repository's own GitHub workflows. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { tryRun } from "../support/command.ts";
import { ensureActionlint, root } from "../support/toolchain.ts";

interface Workflow {
  permissions?: unknown;
  jobs: Record<string, { steps?: { run?: string; uses?: string }[] }>;
}

const read = (file: string) => readFileSync(join(root, file), "utf8");
const files = globSync(".github/workflows/*.yml", { cwd: root });
const workflows = files.map((file) => parse(read(file)) as Workflow);
const steps = workflows.flatMap(({ jobs }) => Object.values(jobs).flatMap((job) => job.steps ?? []));
const commands = steps.flatMap(({ run }) => run ?? []);

test("actionlint and shellcheck find no problems", async () => {
  const result = await tryRun(await ensureActionlint(), ["-pyflakes=", ...files], { cwd: root });
  assert.deepEqual(result, { code: 0, stdout: "", stderr: "" });
});

test("every npm script that they run exists", () => {
  const { scripts } = JSON.parse(read("package.json")) as { scripts: Record<string, string> };
  const names = [...commands.join("\n").matchAll(/\bnpm run (?:--\S+ )*(\S+)/g)].map(([, name = ""]) => name);
  assert.ok(names.includes("test:system") && names.includes("release"), names.join());
  assert.deepEqual(
    names.filter((name) => !Object.hasOwn(scripts, name)),
    [],
  );
});

test("actions are pinned to commits, tokens are read-only by default, and no command contains an expression", () => {
  for (const action of steps.flatMap(({ uses }) => uses ?? [])) assert.match(action, /@[0-9a-f]{40}$/);
  for (const { permissions } of workflows) assert.deepEqual(permissions, { contents: "read" });
  for (const command of commands) assert.doesNotMatch(command, /\$\{\{/);
});
