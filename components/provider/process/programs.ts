/** Gets the programs that a node starts itself, etcd and its workload's engine, if neither its config nor the machine has them. */
import { existsSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { engineVariable } from "@quorumkit/schema/internal/workloads.ts";
import { listEndpoints } from "../../plan/endpoints.ts";
import { findManagedEngine } from "../../plan/sidecar.ts";
import type { Context } from "../core/handler.ts";
import { readIfThere } from "../core/files.ts";

/** They are loaded when a node is started: most runs of the provider start none. */
type Scripts = typeof import("@quorumkit/toolchain/installer/scripts.ts");

/** The ways to get them. A test puts others in their place. */
interface Providers {
  etcd: Scripts["provideEtcd"];
  /** Undefined if the toolchain cannot provide it. The node then searches the PATH. */
  engine: (binary: string) => Promise<string> | undefined;
}

/** Says which etcd the data was last used with. */
const recordName = "etcd-program";

/** One node after the other: what the first one gets is there for the others, and its log is its own. */
let turn: Promise<unknown> = Promise.resolve();

/**
 * The variables that tell a node where its programs are, whichever of the configs it is started with. What is there already
 * is found without a word.
 */
export function providePrograms(
  context: Pick<Context, "log" | "signal">,
  configs: readonly NodeConfig[],
  providers?: Providers,
  env: NodeJS.ProcessEnv = process.env,
): Promise<Record<string, string>> {
  const result = turn.then(async () => {
    context.signal.throwIfAborted();
    if (configs.length === 0) return {};
    const { engineTools, explain, provideEngine, provideEtcd, sendProgressTo } =
      await import("@quorumkit/toolchain/installer/scripts.ts");
    const ways: Providers = providers ?? {
      etcd: provideEtcd,
      engine: (binary) => {
        const tool = engineTools.find(({ name }) => name === binary);
        return tool && provideEngine(tool);
      },
    };
    sendProgressTo({ write: (text) => void context.log("info", text.trim()), interval: 60_000 });
    const found: Record<string, string> = {};
    try {
      for (const config of configs) Object.assign(found, await provide(config, ways, env));
    } catch (error) {
      throw explain(error);
    }
    return found;
  });
  turn = result.catch(() => undefined);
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
  // What is named is the node's to judge: it says what is wrong with it.
  if (needs.has("consensus-client") && !binary && !env["QUORUMKIT_ETCD"]) {
    programs["QUORUMKIT_ETCD"] = await etcdFor(config.storage.dataDir, providers);
  }
  const engine = findManagedEngine(config);
  if (engine !== undefined && !engine.settings(config).binary && !env[engineVariable(engine)]) {
    const path = await providers.engine(engine.binary);
    if (path !== undefined) programs[engineVariable(engine)] = path;
  }
  return programs;
}

/** Where the PATH of today has none, data goes on with the etcd that it was used with. */
async function etcdFor(dataDirectory: string, { etcd }: Providers): Promise<string> {
  const record = join(dataDirectory, recordName);
  const program = await etcd({ tools: [], before: (await readIfThere(record))?.trim() });
  await mkdir(dataDirectory, { recursive: true, mode: 0o700 });
  await writeFile(record, `${program}\n`, { mode: 0o600 });
  return program;
}

function cancelled(signal: AbortSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    signal.addEventListener("abort", () => {
      reject(new Error("cancelled before the node was started; pulumi up goes on from here"));
    });
  });
}

/** The node program that a process is started from. */
export interface Runtime {
  /** The Node.js that runs it. */
  node: string;
  /** The package that it is in. */
  directory: string;
  /** Its entry file. */
  entry: string;
  version: string;
}

const packageName = "@quorumkit/node-runtime";

/** Beside the provider, where both are in the package `quorumkit`. */
const packaged = join(import.meta.dirname, "..", "..", "..", "runtime", "package.json");

/** Finds the runtime: the given directory, else QUORUMKIT_RUNTIME, else the provider's own, else the project's package. */
export function locateRuntime(given: string | undefined): Runtime {
  const directory = given ?? (process.env["QUORUMKIT_RUNTIME"] || undefined);
  if (directory === undefined && existsSync(packaged)) return readRuntime(packaged);
  const places = directory === undefined ? [process.cwd(), import.meta.dirname] : [directory];
  for (const place of places) {
    const manifest = directory === undefined ? findManifest(place) : join(resolve(place), "package.json");
    if (manifest !== undefined) return readRuntime(manifest);
  }
  throw new Error(
    `the node program is missing: ${packageName} was not found from ${places.join(" or ")}. ` +
      `Fix: npm install ${packageName}, or set \`runtime\` to the directory of the package.`,
  );
}

function findManifest(from: string): string | undefined {
  try {
    return createRequire(join(from, "resolve.js")).resolve(`${packageName}/package.json`);
  } catch {
    // Packages that don't export their manifest are looked up the way npm lays them out.
    for (let place = from; ; place = dirname(place)) {
      const manifest = join(place, "node_modules", packageName, "package.json");
      if (existsSync(manifest)) return manifest;
      if (place === dirname(place)) return undefined;
    }
  }
}

function readRuntime(manifest: string): Runtime {
  let content: { version?: unknown; bin?: Record<string, string> | undefined };
  try {
    content = JSON.parse(readFileSync(manifest, "utf8")) as typeof content;
  } catch (error) {
    throw new Error(`runtime: no node program in ${dirname(manifest)}: ${(error as Error).message}`, { cause: error });
  }
  const entry = content.bin?.["quorumkit-node"];
  if (entry === undefined) throw new Error(`runtime: ${manifest} names no program quorumkit-node`);
  return {
    node: process.execPath,
    directory: dirname(manifest),
    entry: join(dirname(manifest), entry),
    version: typeof content.version === "string" ? content.version : "unknown",
  };
}
