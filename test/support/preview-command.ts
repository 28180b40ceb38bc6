/** Runs `quorumkit preview` in a project, as a user does. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { StackPreview } from "../../cli/preview/report.ts";
import { tryRun } from "./command.ts";
import type { Project } from "./pulumi-project.ts";
import { root } from "./toolchain.ts";

/** Returns the report of the first stack. With `--drift` it is a `StackDrift`. */
export async function runPreview<Report = StackPreview>(
  { directory, environment }: Pick<Project, "directory" | "environment">,
  ...args: string[]
): Promise<Report> {
  const command = [join(root, "cli/quorumkit.mjs"), "preview", ...args, "--format", "json"];
  const env = { ...process.env, ...environment };
  const { stdout, stderr } = await tryRun(process.execPath, command, { cwd: directory, env });
  const [first] = stdout === "" ? [] : (JSON.parse(stdout) as { stacks: Report[] }).stacks;
  assert.ok(first, stdout + stderr);
  return first;
}
