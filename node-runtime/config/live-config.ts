/** The node's current config. Hot options can be reloaded at runtime; a reload is all-or-nothing. */
import { listChanges, nodeConfigSchema, type Change, type NodeConfig } from "@quorumkit/schema";
import { Mutex } from "../common/mutex.ts";
import type { Credentials } from "./credentials.ts";
import type { LoadedConfig } from "./load.ts";
import { ConfigError, describeLocated, createFileProblem } from "./problems.ts";
import { describeError } from "./file.ts";
import type { StabilityCheck } from "./watch.ts";

interface LastReload {
  ok: boolean;
  at: Date;
  /** The reason, if the reload was rejected. */
  error?: string;
}

export type ReloadResult =
  | { outcome: "applied"; changes: readonly Change[]; generation: number }
  | { outcome: "unchanged"; generation: number }
  /** `changes` lists the changes that cannot be hot-reloaded. */
  | { outcome: "not-hot"; changes: readonly Change[]; message: string }
  | { outcome: "invalid"; error: ConfigError; message: string };

/** Called in subscription order after each accepted reload. `changes` may be empty. */
type ConfigListener = (config: NodeConfig, changes: readonly Change[]) => void;

/** In-memory values on top of the loaded config: overrides and values tuned by config adaptation. */
export interface ConfigOverlay {
  /** @returns the same object for the same config until the overlay changes */
  lay: (config: NodeConfig) => NodeConfig;
  /** Called when a reload has been applied, before any listener. */
  reloaded: (config: NodeConfig, changes: readonly Change[]) => void;
}

interface ReloadLog {
  info: (fields: Record<string, unknown>, message: string) => void;
  error: (fields: Record<string, unknown>, message: string) => void;
}

export class LiveConfig {
  #loaded: LoadedConfig;
  #generation = 1;
  #lastReload: LastReload | null = null;
  #overlay: ConfigOverlay | undefined;
  readonly #reloadMutex = new Mutex();
  readonly #load: () => Promise<LoadedConfig>;
  readonly #log: ReloadLog;
  readonly #now: () => number;
  readonly #listeners = new Set<ConfigListener>();
  readonly #reloadListeners = new Set<() => void>();

  constructor(
    loaded: LoadedConfig,
    options: { load: () => Promise<LoadedConfig>; log: ReloadLog; now?: () => number },
  ) {
    this.#loaded = loaded;
    this.#load = options.load;
    this.#log = options.log;
    this.#now = options.now ?? Date.now;
  }

  /** The effective config: the loaded config with the overlay applied. */
  get current(): NodeConfig {
    return this.#overlay?.lay(this.#loaded.config) ?? this.#loaded.config;
  }

  /** The config as loaded, without the overlay. The checksum covers this. */
  get configured(): NodeConfig {
    return this.#loaded.config;
  }

  get credentials(): Credentials {
    return this.#loaded.credentials;
  }

  /** The cluster's shared secret. */
  get joinToken(): string | undefined {
    return this.#loaded.joinToken;
  }

  get checksum(): string {
    return this.#loaded.checksum;
  }

  /** Starts at 1 and increases with each reload that changes something. */
  get generation(): number {
    return this.#generation;
  }

  get lastReload(): LastReload | null {
    return this.#lastReload;
  }

  /** @returns a function that unsubscribes */
  subscribe(listener: ConfigListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Sets the single overlay, which also applies after later reloads. */
  useOverlay(overlay: ConfigOverlay): void {
    this.#overlay = overlay;
  }

  overlayChanged(): void {
    for (const listener of this.#listeners) listener(this.current, []);
  }

  /**
   * Calls the listener before each reload reads the source, even if the reload is then rejected.
   * @returns a function that unsubscribes
   */
  onReload(listener: () => void): () => void {
    this.#reloadListeners.add(listener);
    return () => this.#reloadListeners.delete(listener);
  }

  /**
   * Rereads the source and applies it if only hot options differ. Concurrent calls are serialized and each rereads the
   * source, because the file may have changed. Never throws for an invalid config.
   */
  reload(): Promise<ReloadResult> {
    return this.#reloadMutex.runExclusive(async () => this.#tryApply(await this.#read()));
  }

  /** Like {@link reload}, but discards the result, without recording a rejection, if the files changed during the read. */
  reloadIf(isStable: StabilityCheck): Promise<void> {
    return this.#reloadMutex.runExclusive(async () => {
      const read = await this.#read();
      if (await isStable()) this.#tryApply(read);
    });
  }

  async #read(): Promise<LoadedConfig | ConfigError> {
    for (const listener of this.#reloadListeners) listener();
    try {
      return await this.#load();
    } catch (error) {
      if (error instanceof ConfigError) return error;
      return new ConfigError([createFileProblem("reload", describeError(error), "a config that can be loaded")]);
    }
  }

  #tryApply(loaded: LoadedConfig | ConfigError): ReloadResult {
    if (loaded instanceof ConfigError) {
      const problems = loaded.problems.map(describeLocated);
      const message = `the config is not valid: ${problems.join("; ")}`;
      // Operators search logs for this exact message.
      this.#log.error({ problems }, "configuration validation failed");
      this.#recordRejection(message, {});
      return { outcome: "invalid", error: loaded, message };
    }
    const changes = listChanges(nodeConfigSchema, this.#loaded.config, loaded.config);
    const restartRequired = changes.filter(({ apply }) => apply !== "hot");
    if (restartRequired.length > 0) {
      const message = `needs a restart: ${restartRequired.map(({ path, apply }) => `${path} (${apply})`).join(", ")}; nothing was changed`;
      this.#recordRejection(message, { changes: restartRequired });
      return { outcome: "not-hot", changes: restartRequired, message };
    }
    return this.#apply(loaded, changes);
  }

  #apply(loaded: LoadedConfig, changes: readonly Change[]): ReloadResult {
    // Listeners are notified even if the config is unchanged, because the credential files may have changed.
    this.#loaded = loaded;
    this.#lastReload = { ok: true, at: new Date(this.#now()) };
    if (changes.length > 0) this.#generation += 1;
    const generation = this.#generation;
    this.#log.info(
      { generation, checksum: loaded.checksum, changes },
      changes.length === 0 ? "config reloaded; nothing changed" : "config reloaded",
    );
    this.#overlay?.reloaded(loaded.config, changes);
    for (const listener of this.#listeners) listener(this.current, changes);
    return changes.length === 0 ? { outcome: "unchanged", generation } : { outcome: "applied", changes, generation };
  }

  #recordRejection(message: string, fields: Record<string, unknown>): void {
    this.#lastReload = { ok: false, at: new Date(this.#now()), error: message };
    this.#log.error({ ...fields, reason: message }, "config reload rejected");
  }
}

/** Returns the last reload error for non-admins. Errors about credentials are redacted because they name them. */
export function getRedactedReloadError({
  lastReload,
  configured,
}: Pick<LiveConfig, "lastReload" | "configured">): string | undefined {
  const error = lastReload?.error;
  if (error === undefined) return undefined;
  const { apiKeysFile } = configured.security;
  const isPrivate = /security|api.?key/i.test(error) || (apiKeysFile !== undefined && error.includes(apiKeysFile));
  return isPrivate ? "the error concerns security settings; see the log, or request it with cluster:admin" : error;
}
