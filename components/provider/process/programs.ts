/** Provides the programs that a node starts, etcd and its workload's engine, if neither its config nor the host has them. */
import { existsSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { engineVariable } from "@quorumkit/schema/internal/workloads.ts";
import { listEndpoints } from "../../plan/endpoints.ts";
import { findManagedEngine } from "../../plan/sidecar.ts";
import type { Context } from "../core/handler.ts";
import { readIfExists } from "../core/files.ts";

/** Imported lazily, because most provider runs start no node. */
type Scripts = typeof import("@quorumkit/toolchain/installer/scripts.ts");

/** Replaceable in tests. */
interface Providers {
  etcd: Scripts["ensureEtcd"];
  /** Undefined if the toolchain cannot provide it. The node then searches the PATH. */
  engine: (binary: string) => Promise<string> | undefined;
}

/** Records which etcd binary last used the data. */
const recordName = "etcd-program";

/** Serializes nodes, so that later ones reuse the first download and progress goes to the right log. */
let queue: Promise<unknown> = Promise.resolve();

/** Returns the environment variables with the program paths for all the configs. Installed programs are found silently. */
export function providePrograms(
  context: Pick<Context, "log" | "signal">,
  configs: readonly NodeConfig[],
  providers?: Providers,
  env: NodeJS.ProcessEnv = process.env,
): Promise<Record<string, string>> {
  const result = queue.then(async () => {
    context.signal.throwIfAborted();
    if (configs.length === 0) return {};
    const scripts = await import("@quorumkit/toolchain/installer/scripts.ts");
    const resolved: Providers = providers ?? {
      etcd: scripts.ensureEtcd,
      engine: (binary) => {
        const tool = scripts.engineTools.find(({ name }) => name === binary);
        return tool && scripts.ensureEngine(tool);
      },
    };
    scripts.sendProgressTo({ write: (text) => void context.log("info", text.trim()), interval: 60_000 });
    const found: Record<string, string> = {};
    try {
      for (const config of configs) Object.assign(found, await provide(config, resolved, env));
    } catch (error) {
      throw scripts.withRemedies(error);
    }
    return found;
  });
  queue = result.catch(() => undefined);
  return Promise.race([result, cancelled(context.signal)]);
}

async function provide(
  config: NodeConfig,
  providers: Providers,
  env: NodeJS.ProcessEnv,
): Promise<Record<string, string>> {
  const needs = new Set(listEndpoints(config).map(({ purpose }) => purpose));
  const { binary } = config.consensus;
  const programs: Record<string, string> = {};
  // The node itself validates a binary that the user specifies.
  if (needs.has("consensus-client") && !binary && !env["QUORUMKIT_ETCD"]) {
    programs["QUORUMKIT_ETCD"] = await resolveEtcd(config.storage.dataDir, providers);
  }
  const engine = findManagedEngine(config);
  if (engine !== undefined && !engine.settings(config).binary && !env[engineVariable(engine)]) {
    const path = await providers.engine(engine.binary);
    if (path !== undefined) programs[engineVariable(engine)] = path;
  }
  return programs;
}

/** If the current PATH has no etcd, reuses the binary that last used the data. */
async function resolveEtcd(dataDirectory: string, { etcd }: Providers): Promise<string> {
  const record = join(dataDirectory, recordName);
  const program = await etcd({ tools: [], before: (await readIfExists(record))?.trim() });
  await mkdir(dataDirectory, { recursive: true, mode: 0o700 });
  await writeFile(record, `${program}\n`, { mode: 0o600 });
  return program;
}

function cancelled(signal: AbortSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    signal.addEventListener("abort", () => {
      reject(new Error("cancelled before the node was started; run pulumi up to continue"));
    });
  });
}

/** The node runtime that a process is started from. */
export interface Runtime {
  node: string;
  /** The package directory. */
  directory: string;
  entry: string;
  version: string;
}

const packageName = "@quorumkit/node-runtime";

/** The runtime that is bundled with the provider in the `quorumkit` package. */
const packaged = join(import.meta.dirname, "..", "..", "..", "runtime", "package.json");

/** Finds the runtime: the given directory, else QUORUMKIT_RUNTIME, else the provider's own, else the project's package. */
export function locateRuntime(given: string | undefined): Runtime {
  const directory = given ?? (process.env["QUORUMKIT_RUNTIME"] || undefined);
  if (directory === undefined && existsSync(packaged)) return readRuntime(packaged);
  const searchRoots = directory === undefined ? [process.cwd(), import.meta.dirname] : [directory];
  for (const root of searchRoots) {
    const manifest = directory === undefined ? findManifest(root) : join(resolve(root), "package.json");
    if (manifest !== undefined) return readRuntime(manifest);
  }
  throw new Error(
    `the node runtime is missing: ${packageName} could not be resolved from ${searchRoots.join(" or ")}. ` +
      `Fix: npm install ${packageName}, or set \`runtime\` to the package's directory.`,
  );
}

function findManifest(from: string): string | undefined {
  try {
    return createRequire(join(from, "resolve.js")).resolve(`${packageName}/package.json`);
  } catch {
    // If a package does not export its manifest, search the node_modules directories.
    for (let root = from; ; root = dirname(root)) {
      const manifest = join(root, "node_modules", packageName, "package.json");
      if (existsSync(manifest)) return manifest;
      if (root === dirname(root)) return undefined;
    }
  }
}

function readRuntime(manifest: string): Runtime {
  let content: { version?: unknown; bin?: Record<string, string> | undefined };
  try {
    content = JSON.parse(readFileSync(manifest, "utf8")) as typeof content;
  } catch (error) {
    throw new Error(`runtime: no node runtime found in ${dirname(manifest)}: ${(error as Error).message}`, {
      cause: error,
    });
  }
  const entry = content.bin?.["quorumkit-node"];
  if (entry === undefined) throw new Error(`runtime: ${manifest} has no bin entry for quorumkit-node`);
  return {
    node: process.execPath,
    directory: dirname(manifest),
    entry: join(dirname(manifest), entry),
    version: typeof content.version === "string" ? content.version : "unknown",
  };
}
