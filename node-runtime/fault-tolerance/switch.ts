/** Writes the master switch to the config file, preserving comments. Falls back to an in-memory override. */
import { realpath } from "node:fs/promises";
import { basename } from "node:path";
import type { Change, NodeConfig } from "@quorumkit/schema";
import type { replaceFile } from "../common/files.ts";
import { readConfigFile } from "../config/file.ts";
import type { ConfigOverlay, LiveConfig } from "../config/live-config.ts";
import { type ConfigFiles, mergeLayer, toFileList, readConfigLayers } from "../config/load.ts";
import { requireConfig } from "../config/problems.ts";
import { writeDocument } from "../config/reset.ts";
import { type AdaptableName, adaptableNames, adaptableOptions, withAdapted } from "./adaptation.ts";

/** In-memory config overrides: tuned options, and the master switch if its file is not writable. */
export class Overrides implements ConfigOverlay {
  #enabled: boolean | undefined;
  readonly #adapted = new Map<AdaptableName, string>();
  #cache: { under: NodeConfig; over: NodeConfig } | undefined;

  /** The master switch if it differs from the file, otherwise undefined. */
  get enabled(): boolean | undefined {
    return this.#enabled;
  }

  /** Tuned values as duration strings. */
  get adapted(): ReadonlyMap<AdaptableName, string> {
    return this.#adapted;
  }

  setEnabled(enabled: boolean | undefined): void {
    this.#enabled = enabled;
    this.#cache = undefined;
  }

  adapt(name: AdaptableName, value: string): void {
    this.#adapted.set(name, value);
    this.#cache = undefined;
  }

  clearAdapted(): void {
    this.#adapted.clear();
    this.#cache = undefined;
  }

  lay(config: NodeConfig): NodeConfig {
    if (this.#enabled === undefined && this.#adapted.size === 0) return config;
    if (this.#cache?.under === config) return this.#cache.over;
    const adapted = withAdapted(config, this.#adapted);
    const over =
      this.#enabled === undefined
        ? adapted
        : { ...adapted, faultTolerance: { ...adapted.faultTolerance, enabled: this.#enabled } };
    this.#cache = { under: config, over };
    return over;
  }

  reloaded(_config: NodeConfig, changes: readonly Change[]): void {
    this.#enabled = undefined;
    const paths = new Set(changes.map(({ path }) => path));
    for (const name of adaptableNames) {
      const { related } = adaptableOptions[name];
      if (related.some((path) => paths.has(`fault_tolerance.${path}`))) this.#adapted.delete(name);
    }
    this.#cache = undefined;
  }
}

/** With `memory`, the change lasts until the next reload, and `detail` gives the reason. */
type SwitchResult =
  | { readonly outcome: "written"; readonly file: string }
  | { readonly outcome: "memory"; readonly detail: string }
  | { readonly outcome: "unchanged" };

interface SwitchTargets {
  readonly config: LiveConfig;
  readonly configFile: ConfigFiles | undefined;
  readonly overrides: Overrides;
  /** Replaces the file writer in tests. */
  readonly replace?: typeof replaceFile;
}

/** Error codes for a file that exists but is not writable, for example in a Kubernetes volume. */
const unwritableCodes: ReadonlySet<string | undefined> = new Set([
  "EACCES",
  "EPERM",
  "EROFS",
  "EBUSY",
  "ENOSPC",
  "EDQUOT",
]);

/**
 * Enables or disables fault tolerance. Writes to the last config file, because it overrides the others.
 * @throws ConfigError if the files are unreadable or would become invalid; nothing is changed
 */
export async function switchFaultTolerance(
  { config, configFile, overrides, replace }: SwitchTargets,
  enabled: boolean,
): Promise<SwitchResult> {
  const inMemory = (detail: string): SwitchResult => {
    overrides.setEnabled(config.configured.faultTolerance.enabled === enabled ? undefined : enabled);
    config.overlayChanged();
    return { outcome: "memory", detail };
  };
  if (config.current.faultTolerance.enabled === enabled && overrides.enabled === undefined) {
    return { outcome: "unchanged" };
  }
  const file = configFile === undefined ? undefined : toFileList(configFile).at(-1);
  if (configFile === undefined || file === undefined) {
    return inMemory("the node was started without a config file");
  }
  const { value, where } = await readConfigLayers(configFile);
  requireConfig(mergeLayer(value, { fault_tolerance: { enabled } }), where);
  try {
    await write(file, enabled, replace);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (!unwritableCodes.has(code)) throw error;
    return inMemory(`${basename(file)} cannot be written (${code ?? ""})`);
  }
  const reload = await config.reload();
  if (reload.outcome === "applied" || reload.outcome === "unchanged") return { outcome: "written", file };
  return inMemory(`the config file was written, but the reload was rejected: ${reload.message}`);
}

async function write(file: string, enabled: boolean, replace?: typeof replaceFile): Promise<void> {
  // Replace the target of a symlink (as in Kubernetes volumes), not the link itself.
  const path = await realpath(file);
  const { tree: document } = await readConfigFile(path);
  document.setIn(["fault_tolerance", "enabled"], enabled);
  await writeDocument(path, document, replace);
}
