import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { run } from "./program.ts";

async function script(shell: string): Promise<string> {
  let out = "";
  const print = (text: string) => (out += text);
  assert.equal(await run(["completion", shell], { directory: "/", print, printError: print, now: () => 0 }), 0);
  return out;
}

test("bash completes commands, options, choices and stacks", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "quorumkit-completion-"));
  t.after(() => {
    rmSync(directory, { recursive: true });
  });
  mkdirSync(join(directory, "stacks"));
  writeFileSync(join(directory, "Pulumi.yaml"), "name: shop\nstackConfigDir: stacks\n");
  for (const name of ["dev", "prod.eu"]) writeFileSync(join(directory, "stacks", `Pulumi.${name}.yaml`), "");
  const requested = {
    "quorumkit do": "doctor",
    "quorumkit validate --js": "--json",
    "quorumkit init --target ": "single-node local-cluster compose kubernetes hosts",
    "quorumkit doctor --stack ": "dev prod.eu",
    "quorumkit render --output ": "",
  };
  const lines = Object.keys(requested).map((line) => {
    const words = line.split(" ").map((word) => `"${word}"`);
    return `COMP_WORDS=(${words.join(" ")}); COMP_CWORD=${words.length - 1}; _quorumkit; echo "\${COMPREPLY[*]}"`;
  });
  const input = [await script("bash"), ...lines].join("\n");
  const { stdout, stderr } = spawnSync("bash", ["--norc"], { input, encoding: "utf8", cwd: directory });
  assert.equal(stderr, "");
  assert.deepEqual(stdout.trimEnd().split("\n"), Object.values(requested).join("\n").trimEnd().split("\n"));
});

test("zsh and fish get the same completions", async () => {
  for (const [shell, choice] of [
    ["zsh", ":value:(single-node local-cluster compose kubernetes hosts)'"],
    ["fish", "-l target -d 'where the cluster runs' -x -a 'single-node local-cluster compose kubernetes hosts'"],
  ] as const) {
    assert.ok((await script(shell)).includes(choice), shell);
  }
});
