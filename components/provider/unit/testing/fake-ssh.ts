import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import type { TestContext } from "node:test";
import { folderFor } from "../../../../test/support/temporary.ts";

/** Replaces `ssh` with a local shell script for one test. The script has the variables `host` and `command`. There is no SSH config. */
export function fakeSsh(t: TestContext, script: string): void {
  const directory = folderFor(t);
  const readArguments = '[ "$1" != -G ] || exit 0; command=; for word; do host=$command; command=$word; done';
  writeFileSync(join(directory, "ssh"), `#!/bin/sh\n${readArguments}\n${script}\n`, { mode: 0o755 });
  const before = process.env["PATH"] ?? "";
  process.env["PATH"] = `${directory}${delimiter}${before}`;
  t.after(() => {
    process.env["PATH"] = before;
  });
}
