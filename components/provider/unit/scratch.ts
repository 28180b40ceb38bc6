/** A private directory that lasts as long as the process. */
import { mkdtempSync, rmSync } from "node:fs";

let directory: string | undefined;

export function getScratchDirectory(): string {
  if (directory !== undefined) return directory;
  // The path of a socket has at most 104 bytes, which TMPDIR on macOS would exceed.
  const created = mkdtempSync("/tmp/quorumkit-ssh-");
  process.once("exit", () => {
    rmSync(created, { recursive: true, force: true });
  });
  return (directory = created);
}
