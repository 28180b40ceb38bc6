/**
 * Node.js settings that can only be set at process start. At thousands of requests per second, a node creates a lot of
 * short-lived garbage. With default settings, V8 and malloc use several times the memory that the node needs (measured: 380
 * MB instead of 150 MB at the same request rates).
 */
import { executionAsyncResource } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { homedir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { parseDocument } from "yaml";
import { workloadModules } from "../workloads/registry.ts";
import type { MemoryProfile } from "../workloads/module.ts";

/**
 * Returns the compile cache directory. The cache halves the startup time and avoids loading the TypeScript compiler. Returns
 * undefined if NODE_COMPILE_CACHE is already set or there is no home directory.
 */
function compileCacheFolder(): string | undefined {
  const { NODE_COMPILE_CACHE: chosen, XDG_CACHE_HOME: cacheHome, HOME: home } = process.env;
  if (chosen !== undefined || home === undefined || home === "") return undefined;
  const base = cacheHome !== undefined && cacheHome.startsWith("/") ? cacheHome : join(homedir(), ".cache");
  return join(base, "quorumkit", "node-compile-cache");
}

/** Applies to modules loaded after this call. An unwritable directory only costs time. */
export function useCompileCache(): void {
  const folder = compileCacheFolder();
  if (folder !== undefined) enableCompileCache(folder);
}

/** V8 fails to start on an unknown flag, so uncommon flags apply only to the version they were tested with. */
const versionSpecific = (...flags: string[]): string[] => (process.versions.v8.startsWith("13.6.") ? flags : []);

const commonFlags = [
  // Collects the garbage of requests early. Half of this size would cost a tenth of the throughput.
  "--max-semi-space-size=4",
  // Otherwise requests that wait for a commit go to the old generation (measured: 9,200 writes/s instead of 13,000).
  "--no-allocation-site-pretenuring",
  // Otherwise an early full GC can leave every ServerResponse in dictionary mode (measured: 10% of the main thread).
  ...versionSpecific("--fast-properties-soft-limit=64"),
];

/** malloc never releases the working memory of the Maglev compiler (measured: 10 to 30 MB). */
const smallHeapFlags = ["--heap-growing-percent=30", "--no-maglev"];

/** Otherwise V8 runs a full GC after each large body (measured at 20 MB/s: 23 GCs instead of 5). */
const largeBodyFlags = versionSpecific("--external-memory-accounted-in-global-limit");

/** The requests that share a commit outlive a smaller young generation (measured: a third less CPU time in batches, for 25 MB). */
const roundFlags = ["--max-semi-space-size=16", "--no-parallel-scavenge"];

/** A proxied request passes through many small functions (measured: 9% less CPU time). */
const inliningFlags = versionSpecific(
  "--max-inlined-bytecode-size=920",
  "--max-inlined-bytecode-size-cumulative=4000",
  "--max-inlined-bytecode-size-absolute=9200",
);

interface ProcessSettings {
  flags: string[];
  /** By default, glibc keeps an arena per thread, and retains large blocks after they are freed. */
  environment: Record<string, string>;
}

/**
 * Half of these threads may resolve names. With the default of four, the names of regions that do not exist yet block both
 * until they time out, and a restarted member cannot connect to the other members meanwhile.
 */
const threadPool = { UV_THREADPOOL_SIZE: "24" };

const smallEnvironment = { ...threadPool, MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: String(128 * 1024) };

const profiles: Readonly<Record<MemoryProfile, ProcessSettings>> = {
  default: { flags: [...commonFlags, ...smallHeapFlags], environment: smallEnvironment },
  queue: { flags: [...commonFlags, ...smallHeapFlags, ...roundFlags], environment: smallEnvironment },
  proxy: {
    flags: [...commonFlags, ...smallHeapFlags, ...largeBodyFlags, ...inliningFlags],
    environment: { ...threadPool, MALLOC_ARENA_MAX: "2" },
  },
  // Large bodies count as heap growth, so the heap gets more headroom, and the workload collects their chunks itself.
  blobs: {
    flags: [...commonFlags, ...largeBodyFlags, "--heap-growing-percent=100", "--expose-gc"],
    environment: { ...threadPool, MALLOC_ARENA_MAX: "2" },
  },
};

/** Returns the settings for the system that the config files on the command line select. */
export function getProcessSettings(args: string[]): ProcessSettings {
  const options = { config: { type: "string", short: "c", multiple: true } } as const;
  const files = parseArgs({ args, options, strict: false }).values.config ?? [];
  // Later files override earlier ones.
  const selected = files.map(String).map(readSystem).findLast(Boolean);
  return profiles[workloadModules.find(({ system }) => system === selected)?.memoryProfile ?? "default"];
}

function readSystem(file: string): unknown {
  try {
    return parseDocument(readFileSync(file, "utf8")).get("system");
  } catch {
    // The config loader reports the error.
    return undefined;
  }
}

const retained: object[] = [];

/**
 * A full GC while no tick is pending discards the hidden class of `process.nextTick` objects, and V8 then creates them on a
 * slow path (measured: 5% of the main thread under read load). Retaining one object prevents this.
 */
export function keepTicksFast(): void {
  process.nextTick(() => retained.push(executionAsyncResource()));
}

/**
 * Re-executes this process with the tuned settings, keeping its PID and files. Returns only if the process is already tuned
 * or cannot be re-executed.
 */
export function reexecWithTuning(args: string[]): void {
  const chosen = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].join(" ");
  const script = process.argv[1];
  if (process.execve === undefined || process.platform === "win32" || script === undefined) return;
  if (/semi-space-size/.test(chosen)) return;
  const compiled = compileCacheFolder();
  const { flags, environment } = getProcessSettings(args);
  process.execve(process.execPath, [process.execPath, ...process.execArgv, ...flags, script, ...args], {
    ...environment,
    ...process.env,
    ...(compiled === undefined ? {} : { NODE_COMPILE_CACHE: compiled }),
  });
}
