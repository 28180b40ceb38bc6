/** The quick start of docs/maif.md, exactly as it is written, in a copy of this checkout. */
import assert from "node:assert/strict";
import { mkdir, readFile, symlink } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { ensurePackages } from "../../toolchain/bin/packages.mjs";
import { ownNetworkPrefix } from "../../toolchain/testing/node-tests.mjs";
import { run } from "../support/command.ts";
import { readShellBlocks } from "../support/markdown.ts";
import { copyCheckout } from "../support/packed-kit.ts";
import { pulumiEnvironment } from "../support/pulumi-project.ts";
import { folderFor } from "../support/temporary.ts";
import { ensureOras, ensureTools, root } from "../support/toolchain.ts";

test("the quick start pushes a file with curl, and pulls it with curl and oras", async (t) => {
  const [commands = ""] = readShellBlocks("docs/maif.md");
  assert.equal(commands.trim().split("\n").length, 5);
  const home = folderFor(t);
  const clone = join(home, "quorumkit");
  await Promise.all([copyCheckout(clone), mkdir(join(home, "backend")), ensurePackages(), ensureTools()]);
  await symlink(join(root, "node_modules"), join(clone, "node_modules"));
  const env = {
    ...process.env,
    ...pulumiEnvironment(home),
    PATH: [dirname(await ensureOras()), process.env["PATH"]].join(delimiter),
    XDG_CONFIG_HOME: join(home, "config"),
    XDG_STATE_HOME: join(home, "state"),
  };
  const script = `trap 'npm run stop -- --stack maif-dev' EXIT\n${commands}`;
  // In its own network, port 8080 is free.
  const [program, ...args] = [...ownNetworkPrefix, "bash", "-ec", script];
  const output = await run(program, args, { cwd: clone, env });
  assert.match(output, /hello, MAIF$/m);
  assert.equal(await readFile(join(clone, "pulled", "hello.txt"), "utf8"), "hello, MAIF\n");
});
