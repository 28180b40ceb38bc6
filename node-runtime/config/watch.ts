/** Detects config file changes by content, not by modification time. */
import { createHash } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import type { NodeConfig } from "@quorumkit/schema";
import { Loop } from "../common/loop.ts";

/** Returns the other files that a reload reads: the credentials and certificates that the config references. */
export function filesNamedIn({ security, backup, api, p2p, consensus }: NodeConfig): string[] {
  const groups = [api.tls, p2p.tls, consensus.tls].flatMap(({ certFile, keyFile, caFile }) => [
    certFile,
    keyFile,
    caFile,
  ]);
  const keys = security.auth.providers.map((provider) =>
    provider.type === "jwt" ? provider.publicKeyFile : undefined,
  );
  const all = [security.adminTokenFile, security.apiKeysFile, backup.storage.passwordFile, ...keys, ...groups];
  return [...new Set(all.filter((path) => path !== undefined))];
}

/** Returns a fingerprint that is equal only if each file has the same content or the same read error. */
export async function contentOf(paths: readonly string[]): Promise<string> {
  const digests = await Promise.all(
    paths.map(async (path) => {
      const content = await readFile(path).catch(codeOf);
      return typeof content === "string" ? content : createHash("sha256").update(content).digest("hex");
    }),
  );
  return JSON.stringify(paths.map((path, position) => [path, digests[position]]));
}

/**
 * Like {@link fingerprintContents}, but uses only `stat`, so it also changes if a file is replaced by a copy. Follows
 * symlinks.
 */
async function stampsOf(paths: readonly string[]): Promise<string> {
  const stamps = await Promise.all(
    paths.map(async (path) => {
      const found = await stat(path, { bigint: true }).catch(codeOf);
      if (typeof found === "string") return found;
      const { dev, ino, size, mtimeNs, ctimeNs } = found;
      return [dev, ino, size, mtimeNs, ctimeNs].join(":");
    }),
  );
  return JSON.stringify(paths.map((path, position) => [path, stamps[position]]));
}

function codeOf(error: NodeJS.ErrnoException): string {
  return error.code ?? error.message;
}

/** Resolves to whether the files are unchanged since they settled. If not, the read may have seen a partial write. */
export type Steady = () => Promise<boolean>;

interface ConfigWatchOptions {
  /** The files to watch. A reload may change the list. */
  files: () => readonly string[];
  /** The {@link fingerprintContents} of the files when they were last loaded. */
  content: string;
  /** Reloads the files and reports the outcome itself. Must have no effect if `isStable` is false after the read. */
  reload: (steady: Steady) => Promise<unknown>;
  /** Called once per run of consecutive failed polls. */
  onError: (error: unknown) => void;
  /** Poll interval. Default 1 s. */
  intervalMilliseconds?: number;
  /** How long the files must stay unchanged, because related files are not updated atomically. Default 250 ms. */
  settleMilliseconds?: number;
}

/**
 * Polls the files. This also works without file system events, and for retargeted symlinks, which Kubernetes uses to swap a
 * whole volume.
 */
export class ConfigWatch {
  readonly #options: ConfigWatchOptions;
  readonly #loop: Loop;
  #content: string;
  #stamps = "";
  /** The metadata fingerprint of the last poll that was fully handled. */
  #done = "";

  constructor(options: ConfigWatchOptions) {
    this.#options = options;
    this.#content = options.content;
    this.#loop = new Loop({
      round: () => this.#look(),
      onError: (error, row) => {
        if (row === 1) options.onError(error);
      },
    });
  }

  /** Resolves when any reload that the watcher started has finished. */
  close(): Promise<void> {
    return this.#loop.close();
  }

  /** @returns milliseconds until the next poll */
  async #look(): Promise<number> {
    const { reload, intervalMilliseconds = 1_000, settleMilliseconds = 250 } = this.#options;
    const files = this.#options.files();
    const stamps = await stampsOf(files);
    if (stamps === this.#done) return intervalMilliseconds;
    if (stamps !== this.#stamps) {
      this.#stamps = stamps;
      return settleMilliseconds;
    }
    const content = await contentOf(files);
    if (content !== this.#content) {
      await reload(async () => {
        const steady = (await stampsOf(files)) === stamps;
        if (steady) this.#content = content;
        return steady;
      });
    }
    // The next poll detects any change since this poll's `stat`, because the metadata will differ.
    this.#done = stamps;
    return intervalMilliseconds;
  }
}
