/** Loads a node's config (environment overrides files, files override defaults) and its credential files. */
import { configChecksum, isMap, layer, type NodeConfig, readNodeConfig } from "@quorumkit/schema";
import { type Credentials, readCredentials, readJoinToken } from "./credentials.ts";
import { type EnvironmentOverlay, readEnvironment } from "./environment.ts";
import { findExposedSecrets } from "./exposed-secrets.ts";
import { type ConfigFile, readConfigFile } from "./file.ts";
import { ConfigError, createFileProblem, type LocatedProblem } from "./problems.ts";
import { applyOverlay } from "./token-overrides.ts";
import { findUnsupportedSettings } from "./unsupported.ts";

export interface LoadedConfig {
  config: NodeConfig;
  credentials: Credentials;
  /** The cluster's shared secret, if any. */
  joinToken?: string | undefined;
  /** {@link configChecksum} of the config. */
  checksum: string;
  warnings: readonly LocatedProblem[];
}

export interface ConfigSource {
  file: ConfigFiles;
  /** Environment variables that override the files. Default: none. */
  environment?: Readonly<Record<string, string | undefined>>;
}

/**
 * Loads and validates the config and credentials.
 * @throws ConfigError listing all problems
 */
export async function loadConfig(source: ConfigSource): Promise<LoadedConfig> {
  const { config, warnings, files } = await validateLayers(source);
  const [loaded, exposed] = await Promise.all([loadCredentialFiles(config), findExposedSecrets(files)]);
  return { ...loaded, warnings: [...warnings, ...exposed] };
}

/**
 * Reads the credential files of a validated config.
 * @throws ConfigError
 */
export async function loadCredentialFiles(config: NodeConfig): Promise<LoadedConfig> {
  const [credentials, joinToken] = await Promise.all([readCredentials(config.security), readJoinToken(config.cluster)]);
  return { config, credentials, joinToken, checksum: configChecksum(config), warnings: [] };
}

/**
 * Validates the files (and the environment, if given) but not the credential files, which may be on another host.
 * @throws ConfigError listing all problems
 */
export async function checkConfig(
  source: ConfigSource,
): Promise<{ config: NodeConfig; warnings: readonly LocatedProblem[] }> {
  const { config, warnings } = await validateLayers(source);
  return { config, warnings };
}

async function validateLayers(source: ConfigSource) {
  const layers = await readConfigLayers(source.file);
  const overlay = readEnvironment(source.environment ?? {});
  const merged = await applyOverlay(layers.value, overlay);
  const { value, errors, warnings } = readNodeConfig(merged.value);
  const unsupported = value === undefined ? { errors: [], warnings: [] } : findUnsupportedSettings(value);
  const locate = createProblemLocator(layers, overlay);
  const problems = [...overlay.problems, ...[...errors, ...unsupported.errors].map(locate)];
  if (value === undefined || problems.length > 0) throw new ConfigError(problems);
  const located = [...warnings, ...unsupported.warnings].map(locate);
  return { config: value, warnings: [...merged.warnings, ...located], files: layers.files };
}

function createProblemLocator(layers: ConfigLayers, overlay: EnvironmentOverlay) {
  return (problem: Omit<LocatedProblem, "where">): LocatedProblem => {
    const variable = overlay.variableOf.get(problem.path.replace(/\[\d+\].*$/, ""));
    const where = variable === undefined ? layers.where(problem.path) : `environment variable ${variable}`;
    return { ...problem, where };
  };
}

/** One config file, or several where later files override earlier ones. */
export type ConfigFiles = string | readonly string[];

/** The merged config files. */
interface ConfigLayers {
  value: unknown;
  files: readonly ConfigFile[];
  /** Returns an option's location (`node.yaml:12:3`) in the last file that sets it. */
  where: (path: string) => string;
}

export function toFileList(files: ConfigFiles): readonly string[] {
  return typeof files === "string" ? [files] : files;
}

/** Formats the files for responses: a string for one file, a list for several. */
export function toFileOrList(files: ConfigFiles): string | string[] {
  const [first, ...rest] = toFileList(files);
  return first === undefined || rest.length > 0 ? [...toFileList(files)] : first;
}

/**
 * Reads and merges the files in order.
 * @throws ConfigError listing every file that is unreadable or, if there are several, is not a map
 */
export async function readConfigLayers(files: ConfigFiles): Promise<ConfigLayers> {
  const paths = toFileList(files);
  const read = await Promise.all(paths.map((path) => readConfigFile(path).catch(asConfigError)));
  const problems = read.flatMap((each) => (each instanceof ConfigError ? each.problems : []));
  const layers = read.flatMap((each) => (each instanceof ConfigError ? [] : [each]));
  if (paths.length > 1) problems.push(...layers.filter(({ value }) => !isMap(value)).map(createNotAMapProblem));
  if (problems.length > 0) throw new ConfigError(problems);
  const [first, ...others] = layers;
  if (first === undefined) throw new Error("no config file was given");
  return {
    value: others.reduce<unknown>((below, { value }) => (isMap(value) ? mergeLayer(below, value) : below), first.value),
    files: layers,
    where: (path) => findDefiningFile(first, layers, path).where(path),
  };
}

/** Merges maps key by key. Any other value in `above` replaces the value in `below`. */
export function mergeLayer(below: unknown, above: Readonly<Record<string, unknown>>): unknown {
  return isMap(below) ? layer(below, above) : below;
}

function asConfigError(error: unknown): ConfigError {
  if (error instanceof ConfigError) return error;
  throw error;
}

function createNotAMapProblem({ path }: ConfigFile) {
  return createFileProblem(path, "is not a map of options", "a map of options, or `{}` for none");
}

/** Finds the last file that sets an option, or else the first file that contains its nearest parent. */
function findDefiningFile(first: ConfigFile, layers: readonly ConfigFile[], path: string): ConfigFile {
  let candidates = layers.map((file) => ({ file, value: file.value }));
  for (const key of path.replace(/\[(\d+)\]/g, ".$1").split(".")) {
    const matches = candidates.flatMap(({ file, value }) =>
      typeof value === "object" && value !== null && Object.hasOwn(value, key)
        ? [{ file, value: (value as Record<string, unknown>)[key] }]
        : [],
    );
    const last = matches.at(-1);
    if (last === undefined) return candidates[0]?.file ?? first;
    // A non-map value replaces all earlier layers, so only the maps after it are merged.
    const replaced = matches.findLastIndex(({ value }) => !isMap(value));
    candidates = isMap(last.value) ? matches.slice(replaced + 1) : [last];
  }
  return candidates.at(-1)?.file ?? first;
}
