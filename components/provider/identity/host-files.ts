/** Reads and writes a few small files on this host, or on one that is reached over SSH. */
import { statSync } from "node:fs";
import { rm, rmdir } from "node:fs/promises";
import { dirname } from "node:path";
import { shellQuote } from "@quorumkit/schema";
import { readIfExists, writeFileAtomically } from "../core/files.ts";
import { formatWrite } from "../unit/remote-unit.ts";
import { runRemoteOrThrow, type SshTarget } from "../unit/ssh.ts";

/** Files in the data directory of a member that has started (see node-runtime/backup/restore). */
export const stateFiles = ["store/store.sqlite", "formation.json", "member.json"];

export interface HostFiles {
  /** Names a path in messages. */
  describe: (path: string) => string;
  /** Returns those of the files that exist and are not empty. */
  find: (paths: readonly string[]) => Promise<string[]>;
  read: (path: string) => Promise<string | undefined>;
  /** The file is readable by all users, because the node may run as any. */
  write: (path: string, text: string) => Promise<void>;
  /** Also removes the directory, if that leaves it empty. */
  remove: (path: string) => Promise<void>;
}

export const localFiles: HostFiles = {
  describe: (path) => path,
  find: (paths) => Promise.resolve(paths.filter((path) => (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0)),
  read: readIfExists,
  write: (path, text) => writeFileAtomically(path, text, undefined, 0o644),
  async remove(path) {
    await rm(path, { force: true });
    await rmdir(dirname(path)).catch(() => undefined);
  },
};

export function remoteFiles(ssh: SshTarget, signal: AbortSignal): HostFiles {
  const run = (action: string, script: string) => runRemoteOrThrow(ssh, action, script, undefined, signal);
  return {
    describe: (path) => `${path} on ${ssh.host}`,
    async find(paths) {
      const script = `for path in ${paths.map(shellQuote).join(" ")}; do if [ -s "$path" ]; then echo "$path"; fi; done`;
      return (await run("inspecting the data directory", script)).split("\n");
    },
    async read(path) {
      const file = shellQuote(path);
      const output = await run(`reading ${path}`, `if [ -e ${file} ]; then echo; cat ${file}; fi`);
      return output === "" ? undefined : output.slice(1);
    },
    async write(path, text) {
      const directory = shellQuote(dirname(path));
      const script = [`umask 022; mkdir -p ${directory}`, formatWrite(path, text, "0644", "0:0"), `sync ${directory}`];
      await run(`writing ${path}`, script.join("\n"));
    },
    async remove(path) {
      await run(
        `removing ${path}`,
        `rm -f ${shellQuote(path)}; rmdir ${shellQuote(dirname(path))} 2>/dev/null || true`,
      );
    },
  };
}
