/** Notices changed config files: what they hold counts, not when they were written. */
import { createHash } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import type { NodeConfig } from "@quorumkit/schema";
import { Loop } from "../common/loop.ts";

/** Files beside the config files that a reload reads: credentials and certificates that the config names. */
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

/** Equal exactly where the files hold the same, or can't be read for the same reason. */
export async function contentOf(paths: readonly string[]): Promise<string> {
  const digests = await Promise.all(
    paths.map(async (path) => {
      const content = await readFile(path).catch(codeOf);
      return typeof content === "string" ? content : createHash("sha256").update(content).digest("hex");
    }),
  );
  return JSON.stringify(paths.map((path, position) => [path, digests[position]]));
}

/** As {@link contentOf}, without reading: also different where a file was replaced by an equal one. Links are followed. */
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

/** Whether the files were left alone since they had settled. Where not, what was read of them may be half of a write. */
export type Steady = () => Promise<boolean>;

interface ConfigWatchOptions {
  /** The files of now; a reload may name others. */
  files: () => readonly string[];
  /** {@link contentOf} the files when they were read last; what they hold after that is a change. */
  content: string;
  /** Reads them again, and says itself what came of it; nothing comes of it where they aren't steady after the reading. */
  reload: (steady: Steady) => Promise<unknown>;
  /** Told once in a row of looks that fail. */
  onError: (error: unknown) => void;
  /** Between looks. Default 1 s. */
  intervalMilliseconds?: number;
  /** How long files have to be left alone, since those that belong together don't change at once. Default 250 ms. */
  settleMilliseconds?: number;
}

/**
 * Looks at files again and again: also where the file system tells of no changes, and where a file is a link that is
 * led elsewhere, as Kubernetes does with a whole volume at once.
 */
export class ConfigWatch {
  readonly #options: ConfigWatchOptions;
  readonly #loop: Loop;
  #content: string;
  /** Of the latest look. */
  #stamps = "";
  /** Of the latest look that was followed up. */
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

  /** Resolves when no reload of it is under way any more. */
  close(): Promise<void> {
    return this.#loop.close();
  }

  /** @returns milliseconds until the next look */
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
    // What changes from the look on is seen by the next one: then the stamps differ from these.
    this.#done = stamps;
    return intervalMilliseconds;
  }
}
