import { symlink } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { run } from "../support/command.ts";
import { folderFor } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";

/** Returns the command that starts the node of a released package. */
export async function unpackNode(t: TestContext, archive: string): Promise<string> {
  const unpacked = folderFor(t);
  await run("tar", ["-xf", archive], { cwd: unpacked });
  await symlink(join(root, "node_modules"), join(unpacked, "node_modules"));
  return join(unpacked, "package/dist/kit/runtime/quorumkit-node.mjs");
}
