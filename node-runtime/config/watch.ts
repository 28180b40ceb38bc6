/** Detects config file changes by content, not by modification time. */
import { createHash } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import type { NodeConfig } from "@quorumkit/schema";
import { Loop } from "../common/loop.ts";

/** Returns the other files that a reload reads: the credentials and certificates that the config references. */
export function getReferencedFiles({ security, backup, api, p2p, consensus }: NodeConfig): string[] {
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
export async function fingerprintContents(paths: readonly string[]): Promise<string> {
  const digests = await Promise.all(
    paths.map(async (path) => {
      const content = await readFile(path).catch(getErrorCode);
      return typeof content === "string" ? content : createHash("sha256").update(content).digest("hex");
    }),
  );
  return JSON.stringify(paths.map((path, position) => [path, digests[position]]));
}

/**
 * Like {@link fingerprintContents}, but uses only `stat`, so it also changes if a file is replaced by a copy. Follows
 * symlinks.
 */
async function fingerprintMetadata(paths: readonly string[]): Promise<string> {
  const metadata = await Promise.all(
    paths.map(async (path) => {
      const found = await stat(path, { bigint: true }).catch(getErrorCode);
      if (typeof found === "string") return found;
      const { dev, ino, size, mtimeNs, ctimeNs } = found;
      return [dev, ino, size, mtimeNs, ctimeNs].join(":");
    }),
  );
  return JSON.stringify(paths.map((path, position) => [path, metadata[position]]));
}

function getErrorCode(error: NodeJS.ErrnoException): string {
  return error.code ?? error.message;
}

/** Resolves to whether the files are unchanged since they settled. If not, the read may have seen a partial write. */
export type StabilityCheck = () => Promise<boolean>;

interface ConfigWatcherOptions {
  /** The files to watch. A reload may change the list. */
  files: () => readonly string[];
  /** The {@link fingerprintContents} of the files when they were last loaded. */
  content: string;
  /** Reloads the files and reports the outcome itself. Must have no effect if `isStable` is false after the read. */
  reload: (isStable: StabilityCheck) => Promise<unknown>;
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
export class ConfigWatcher {
  readonly #options: ConfigWatcherOptions;
  readonly #loop: Loop;
  #content: string;
  #polledMetadata = "";
  /** The metadata fingerprint of the last poll that was fully handled. */
  #handledMetadata = "";

  constructor(options: ConfigWatcherOptions) {
    this.#options = options;
    this.#content = options.content;
    this.#loop = new Loop({
      round: () => this.#poll(),
      onError: (error, consecutiveFailures) => {
        if (consecutiveFailures === 1) options.onError(error);
      },
    });
  }

  /** Resolves when any reload that the watcher started has finished. */
  close(): Promise<void> {
    return this.#loop.close();
  }

  /** @returns milliseconds until the next poll */
  async #poll(): Promise<number> {
    const { reload, intervalMilliseconds = 1_000, settleMilliseconds = 250 } = this.#options;
    const files = this.#options.files();
    const metadata = await fingerprintMetadata(files);
    if (metadata === this.#handledMetadata) return intervalMilliseconds;
    if (metadata !== this.#polledMetadata) {
      this.#polledMetadata = metadata;
      return settleMilliseconds;
    }
    const content = await fingerprintContents(files);
    if (content !== this.#content) {
      await reload(async () => {
        const isStable = (await fingerprintMetadata(files)) === metadata;
        if (isStable) this.#content = content;
        return isStable;
      });
    }
    // The next poll detects any change since this poll's `stat`, because the metadata will differ.
    this.#handledMetadata = metadata;
    return intervalMilliseconds;
  }
}
