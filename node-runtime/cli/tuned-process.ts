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
import { workloadModules } from "../node/workloads.ts";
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

/**
 * A small young generation collects request garbage early and cheaply. If it is any smaller, in-flight requests are copied
 * too often (measured side by side with 2 MB: 8% fewer writes and 11% fewer reads, to save 4 MB).
 */
const youngFlags = ["--max-semi-space-size=4"];

/** The old generation is collected after it has grown by this percentage. */
const growthFlags = ["--heap-growing-percent=30"];

/**
 * Disables two of V8's three compilers. malloc never releases Maglev's working memory (measured: 10 to 20 MB), and Sparkplug
 * leaves behind the pages of its startup code (3 MB).
 */
const compilerFlags = ["--no-maglev", "--no-sparkplug"];

/** V8 fails to start on an unknown flag, so uncommon flags apply only to the version they were tested with. */
const versionSpecific = (...flags: string[]): string[] => (process.versions.v8.startsWith("13.6.") ? flags : []);

/** Maps V8's builtins once instead of twice (measured: saves 2 MB). */
const lowMemoryFlags = versionSpecific("--no-short-builtin-calls");

/** Needed by the event loop guard thread. */
const guardFlags = ["--expose-gc"];

/**
 * Maglev's working memory would add 15 to 30 MB. A proxy keeps Sparkplug and short builtin calls (measured without them: 6%
 * more CPU time).
 */
const proxyCompilerFlags = ["--no-maglev"];

/** Optimizing undici's HTTP parser, which is WebAssembly, would leave 8 MB in malloc to save 3% of the CPU time. */
const wasmFlags = versionSpecific("--no-wasm-tier-up", "--no-wasm-dynamic-tiering");

/** A request passes through many small functions of Node.js, Fastify and undici (measured: 9% less CPU time, for 3 MB). */
const inliningFlags = versionSpecific(
  "--max-inlined-bytecode-size=920",
  "--max-inlined-bytecode-size-cumulative=4000",
  "--max-inlined-bytecode-size-absolute=9200",
);

/** Large bodies count as heap growth, and a full GC blocks all other requests, so a blob store gets more headroom. */
const blobGrowthFlags = ["--heap-growing-percent=100"];

/** Otherwise V8 runs a full GC after each large image (measured at 20 MB/s: 5 GCs instead of 23). */
const externalMemoryFlags = versionSpecific("--external-memory-accounted-in-global-limit");

/**
 * Pretenuring allocates objects directly in the old generation if their kind has been long-lived. Here that hits requests
 * that wait for a commit, and everything they reference is then promoted and kept until the next full marking (measured
 * without it: 13,000 writes/s instead of 9,200, 18,000 reads/s instead of 13,000, and 100 promoted bytes per request instead
 * of 4,300).
 */
const pretenuringFlags = ["--no-allocation-site-pretenuring"];

/**
 * V8 fixes a class's instance size at the seventh instance. If a full GC runs just before that, for example between the
 * first probes, every later ServerResponse is in dictionary mode (seen in one process out of six; costs 10% of the main
 * thread).
 */
const shapeFlags = versionSpecific("--fast-properties-soft-limit=64");

/** Otherwise glibc allocates an arena per thread and rarely releases it. */
const largeBodyMalloc = { MALLOC_ARENA_MAX: "2" };

/**
 * An explicit threshold stays fixed. Otherwise glibc raises it after the first large block and retains all later ones when
 * they are freed.
 */
const lowMemoryMalloc = { MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: String(128 * 1024) };

/**
 * V8 lets the heap and the buffers grow by the same percentage, so a small heap would need a full GC for each image in a
 * request. A ballast raises only the limit for buffers. It is never written, so it is not resident (measured at 20 MB/s for
 * 12 s: 1 GC instead of 12).
 */
const proxyBallastBytes = 96 * 1024 * 1024;

interface ProcessSettings {
  flags: string[];
  environment: Record<string, string>;
  ballastBytes: number;
}

const profiles: Readonly<Record<MemoryProfile, ProcessSettings>> = {
  default: {
    flags: [...growthFlags, ...compilerFlags, ...lowMemoryFlags],
    environment: lowMemoryMalloc,
    ballastBytes: 0,
  },
  proxy: {
    flags: [...growthFlags, ...proxyCompilerFlags, ...wasmFlags, ...inliningFlags, ...externalMemoryFlags],
    environment: largeBodyMalloc,
    ballastBytes: proxyBallastBytes,
  },
  blobs: { flags: [...blobGrowthFlags, ...externalMemoryFlags], environment: largeBodyMalloc, ballastBytes: 0 },
};

/** Finds the system in YAML or JSON. A parser would slow down every start, because the process is replaced afterwards. */
const systemLine = /^[\s{]*["']?system["']?\s*:\s*["']?([\w-]+)/gm;

/** @param configs the contents of the node's config files */
export function getProcessSettings(configs: readonly string[]): ProcessSettings {
  const systems = configs.flatMap((text) => [...text.matchAll(systemLine)].map(([, system]) => system));
  // Later files override earlier ones.
  const workload = systems.flatMap((name) => workloadModules.filter(({ system }) => system === name)).at(-1);
  const profile = profiles[workload?.memoryProfile ?? "default"];
  return { ...profile, flags: [...youngFlags, ...profile.flags, ...guardFlags, ...pretenuringFlags, ...shapeFlags] };
}

const retained: object[] = [];

/** Allocates the ballast of the node's profile, for the lifetime of the process. */
export function allocateBallast(args: readonly string[]): void {
  retained.push(Buffer.allocUnsafeSlow(getProcessSettings(readConfigFiles(args)).ballastBytes));
}

/**
 * A full GC while no tick is pending discards the hidden class of `process.nextTick` objects, and V8 then creates them on a
 * slow path (measured: 5% of the main thread under read load). Retaining one object prevents this.
 */
export function keepTicksFast(): void {
  process.nextTick(() => retained.push(executionAsyncResource()));
}

/** Ignores read errors, which the config loader reports later. */
function readConfigFiles(args: readonly string[]): string[] {
  return args.flatMap((word, index) => {
    const given = /^--config=(.+)$/.exec(word)?.[1];
    const file = given ?? (word === "--config" || word === "-c" ? args[index + 1] : undefined);
    if (file === undefined) return [];
    try {
      return [readFileSync(file, "utf8")];
    } catch {
      return [];
    }
  });
}

/**
 * Re-executes this process with the tuned settings, keeping its PID and files. Returns only if the process is already tuned
 * or cannot be re-executed.
 */
export function reexecWithTuning(args: readonly string[]): void {
  const chosen = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].join(" ");
  const script = process.argv[1];
  if (process.execve === undefined || process.platform === "win32" || script === undefined) return;
  if (/semi-space-size/.test(chosen)) return;
  const compiled = compileCacheFolder();
  const { flags, environment } = getProcessSettings(readConfigFiles(args));
  process.execve(process.execPath, [process.execPath, ...process.execArgv, ...flags, script, ...args], {
    ...environment,
    ...omitUndefined(process.env),
    ...(compiled === undefined ? {} : { NODE_COMPILE_CACHE: compiled }),
  });
}

function omitUndefined(environment: NodeJS.ProcessEnv): Record<string, string> {
  return Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}
