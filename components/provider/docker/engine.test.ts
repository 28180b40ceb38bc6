import assert from "node:assert/strict";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { engine } from "./engine.ts";

test("a failed inspection is not an empty host, but a removed container is skipped", async (t) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), "quorumkit-docker-"));
  const path = process.env["PATH"];
  t.after(() => (process.env["PATH"] = path));
  process.env["PATH"] = directory.path;
  const list = async (error: string) => {
    const script = `#!/bin/sh\n[ "$3" = ps ] && echo abc && exit\necho '[]'; echo '${error}' >&2; exit 1\n`;
    await writeFile(join(directory.path, "docker"), script, { mode: 0o755 });
    return engine.containers(`unix://${directory.path}/socket`);
  };
  assert.deepEqual(await list("Error: No such container: abc"), []);
  await assert.rejects(list("error during connect: EOF"), /docker inspect on .*: error during connect/);
});
