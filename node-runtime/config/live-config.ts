/** The config of now: what is hot can be replaced while the node runs, all of it or nothing. */
import { listChanges, nodeConfigSchema, type Change, type NodeConfig } from "@quorumkit/schema";
import { Turns } from "../common/turns.ts";
import type { Credentials } from "./credentials.ts";
import type { LoadedConfig } from "./load.ts";
import { ConfigError, describeLocated, fileProblem } from "./problems.ts";
import { reasonOf } from "./file.ts";
import type { Steady } from "./watch.ts";

/** How the latest reload went. */
interface LastReload {
  ok: boolean;
  at: Date;
  /** Why it was refused; absent where it was not. */
  error?: string;
}

/** What a reload did. */
export type ReloadResult =
  | { outcome: "applied"; changes: readonly Change[]; generation: number }
  | { outcome: "unchanged"; generation: number }
  /** `changes` are those that a reload can't make. */
  | { outcome: "not-hot"; changes: readonly Change[]; message: string }
  | { outcome: "invalid"; error: ConfigError; message: string };

/** Told after each reload that was not refused, in the order of subscription; `changes` may be empty. */
type ConfigListener = (config: NodeConfig, changes: readonly Change[]) => void;

/** Values that lie over what was loaded, in memory alone: overrides and what config adaptation has tuned. */
export interface ConfigOverlay {
  /** @returns the same object for the same config, as long as the overlay doesn't change */
  lay: (config: NodeConfig) => NodeConfig;
  /** A reload was taken over; comes before anybody else is told. */
  reloaded: (config: NodeConfig, changes: readonly Change[]) => void;
}

/** Where reloads are written down. */
interface ReloadLog {
  info: (fields: Record<string, unknown>, message: string) => void;
  error: (fields: Record<string, unknown>, message: string) => void;
}

export class LiveConfig {
  #loaded: LoadedConfig;
  #generation = 1;
  #lastReload: LastReload | null = null;
  #overlay: ConfigOverlay | undefined;
  readonly #reloads = new Turns();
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

  /** What is in effect: what was loaded, with the overlay over it. */
  get current(): NodeConfig {
    return this.#overlay?.lay(this.#loaded.config) ?? this.#loaded.config;
  }

  /** What the source says; the checksum is of this. */
  get configured(): NodeConfig {
    return this.#loaded.config;
  }

  get credentials(): Credentials {
    return this.#loaded.credentials;
  }

  /** The secret that the nodes of the cluster share. */
  get joinToken(): string | undefined {
    return this.#loaded.joinToken;
  }

  get checksum(): string {
    return this.#loaded.checksum;
  }

  /** 1 at start, one more with each reload that changed something. */
  get generation(): number {
    return this.#generation;
  }

  get lastReload(): LastReload | null {
    return this.#lastReload;
  }

  /** @returns what ends the subscription */
  subscribe(listener: ConfigListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Lays values over the config, also over that of later reloads. There is one overlay. */
  useOverlay(overlay: ConfigOverlay): void {
    this.#overlay = overlay;
  }

  /** The overlay has changed: tells everybody who follows the config. */
  overlayChanged(): void {
    for (const listener of this.#listeners) listener(this.current, []);
  }

  /** Told at each reload, before the source is read: also where it is then refused. @returns what ends the subscription */
  onReload(listener: () => void): () => void {
    this.#reloadListeners.add(listener);
    return () => this.#reloadListeners.delete(listener);
  }

  /**
   * Reads the source again and takes it over if only hot options differ. Calls that come during a reload wait for it
   * and then read again, since the file may have changed in between. Never throws for a bad config.
   */
  reload(): Promise<ReloadResult> {
    return this.#reloads.take(async () => this.#take(await this.#read()));
  }

  /** As {@link reload}, but what was read while it was written is neither taken over nor refused. */
  reloadIf(steady: Steady): Promise<void> {
    return this.#reloads.take(async () => {
      const read = await this.#read();
      if (await steady()) this.#take(read);
    });
  }

  async #read(): Promise<LoadedConfig | ConfigError> {
    for (const listener of this.#reloadListeners) listener();
    try {
      return await this.#load();
    } catch (error) {
      if (error instanceof ConfigError) return error;
      return new ConfigError([fileProblem("reload", reasonOf(error), "a config that can be loaded")]);
    }
  }

  #take(loaded: LoadedConfig | ConfigError): ReloadResult {
    if (loaded instanceof ConfigError) {
      const problems = loaded.problems.map(describeLocated);
      const message = `the config is not valid: ${problems.join("; ")}`;
      // People search logs for these words.
      this.#log.error({ problems }, "configuration validation failed");
      this.#refused(message, {});
      return { outcome: "invalid", error: loaded, message };
    }
    const changes = listChanges(nodeConfigSchema, this.#loaded.config, loaded.config);
    const fixed = changes.filter(({ apply }) => apply !== "hot");
    if (fixed.length > 0) {
      const message = `needs a restart: ${fixed.map(({ path, apply }) => `${path} (${apply})`).join(", ")}; nothing was changed`;
      this.#refused(message, { changes: fixed });
      return { outcome: "not-hot", changes: fixed, message };
    }
    return this.#apply(loaded, changes);
  }

  #apply(loaded: LoadedConfig, changes: readonly Change[]): ReloadResult {
    // Listeners are told even where the config is the same: the credential files may have changed.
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

  #refused(message: string, fields: Record<string, unknown>): void {
    this.#lastReload = { ok: false, at: new Date(this.#now()), error: message };
    this.#log.error({ ...fields, reason: message }, "config reload refused");
  }
}

/** Why the latest reload was refused, for those who don't administer the node: a text about credentials names them. */
export function refusalForReaders({
  lastReload,
  configured,
}: Pick<LiveConfig, "lastReload" | "configured">): string | undefined {
  const error = lastReload?.error;
  if (error === undefined) return undefined;
  const { apiKeysFile } = configured.security;
  const isPrivate = /security|api.?key/i.test(error) || (apiKeysFile !== undefined && error.includes(apiKeysFile));
  return isPrivate ? "it is about security; its text is for cluster:admin, and in the log" : error;
}
