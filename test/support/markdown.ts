/** Reads the commands of a documentation page, so that tests run exactly what users copy. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./toolchain.ts";

/** Returns the content of each `sh` code block. @param page relative to the repository */
export function readShellBlocks(page: string): string[] {
  const blocks = readFileSync(join(root, page), "utf8").matchAll(/^```sh\n(.*?)^```$/gms);
  return [...blocks].map(([, commands = ""]) => commands);
}
