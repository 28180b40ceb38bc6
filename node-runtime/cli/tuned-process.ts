/**
 * Settings of Node.js that can only be made before it starts. A node that serves thousands of requests a second makes
 * much short-lived garbage; left alone, V8 and malloc take several times the memory that the node needs (measured: 380 MB
 * against 150 MB, at the same rates).
 */
import { executionAsyncResource } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { homedir } from "node:os";
import { join } from "node:path";
import { workloadModules } from "../node/workloads.ts";

/**
 * Where compiled code is kept between starts, which then take half the time and load no compiler of TypeScript;
 * undefined where the environment says that already, or there is no home.
 */
function compileCacheFolder(): string | undefined {
  const { NODE_COMPILE_CACHE: chosen, XDG_CACHE_HOME: cacheHome, HOME: home } = process.env;
  if (chosen !== undefined || home === undefined || home === "") return undefined;
  const base = cacheHome !== undefined && cacheHome.startsWith("/") ? cacheHome : join(homedir(), ".cache");
  return join(base, "quorumkit", "node-compile-cache");
}

/** For what this process loads from now on. A folder that can't be written to costs time and nothing else. */
export function keepCompiledCode(): void {
  const folder = compileCacheFolder();
  if (folder !== undefined) enableCompileCache(folder);
}

/**
 * The young generation stays small: what a request leaves behind is collected early and cheaply. With less than this each
 * request under way is copied too often (measured with 2 MB, side by side: 8 % fewer writes, 11 % fewer reads, for 4 MB
 * less).
 */
const youngFlags = ["--max-semi-space-size=4"];

/** The old generation is collected when it has grown by so much. */
const growthFlags = ["--heap-growing-percent=30"];

/**
 * Only the last of V8's three compilers: malloc never gives back what Maglev works in (measured: 10 to 20 MB less), and
 * Sparkplug's code for all that runs at the start leaves its pages behind (3 MB).
 */
const compilerFlags = ["--no-maglev", "--no-sparkplug"];

/** A V8 that doesn't know a flag doesn't start, so rare ones are for the one that they were tried with. */
const rare = (...flags: string[]): string[] => (process.versions.v8.startsWith("13.6.") ? flags : []);

/**
 * Marking begins after a third of the growth, which V8 would not let be less than 8 MB (measured: 5 MB less), and V8's own
 * functions are mapped once instead of twice (2 MB).
 */
const tightFlags = rare("--incremental-marking-hard-trigger=33", "--no-short-builtin-calls");

/** For the thread that guards the event loop. */
const guardFlags = ["--expose-gc"];

/**
 * A gateway has room for the pictures of its requests, which count as growth, since a full collection holds up all other
 * requests (measured with 20 MB a second for 20 s: one collection instead of 21, for 17 MB more).
 */
const gatewayFlags = ["--heap-growing-percent=100"];

/** Else V8 collects everything after each large picture that has passed (measured with 20 MB a second: 5 times instead of 23). */
const pictureFlags = rare("--external-memory-accounted-in-global-limit");

/**
 * V8 makes objects of a kind that has lived long in the old generation at once. Here that is what waited for a commit: from
 * then on all that such requests refer to grew old with them, until all was marked (measured: 13,000 writes/s instead of
 * 9,200, 18,000 reads instead of 13,000, and 100 bytes of a request that grow old instead of 4,300).
 */
const agingFlags = ["--no-allocation-site-pretenuring"];

/**
 * V8 settles the size of a class's objects with the seventh. Where a full collection has come just before that, as between
 * the first probes, every ServerResponse is a dictionary from then on (seen in one process of six; a tenth of its main thread).
 */
const shapeFlags = rare("--fast-properties-soft-limit=64");

/** Each thread of glibc takes memory of its own otherwise, and seldom gives it back. */
const gatewayMalloc = { MALLOC_ARENA_MAX: "2" };

/** Said, the threshold stays: glibc would raise it with the first large block, and keep all later ones when they are freed. */
const tightMalloc = { MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: String(128 * 1024) };

/** Finds the system in YAML or JSON. A parser would slow down every start, because the process is replaced afterwards. */
const systemLine = /^[\s{]*["']?system["']?\s*:\s*["']?([\w-]+)/gm;

/** The settings for a node whose config files begin as these texts do. */
export function settingsFor(configs: readonly string[]): { flags: string[]; environment: Record<string, string> } {
  const systems = configs.flatMap((text) => [...text.matchAll(systemLine)].map(([, system]) => system));
  const isGateway = workloadModules.some(({ system, largeBodies }) => largeBodies === true && systems.includes(system));
  const own = isGateway ? [...gatewayFlags, ...pictureFlags] : [...growthFlags, ...compilerFlags, ...tightFlags];
  return {
    flags: [...youngFlags, ...own, ...guardFlags, ...agingFlags, ...shapeFlags],
    environment: isGateway ? gatewayMalloc : tightMalloc,
  };
}

const keptTicks: object[] = [];

/**
 * A full collection at a moment without any tick forgets the shape of the objects that `process.nextTick` makes, and from then on
 * V8 builds each of them the slow way (measured: 5 % of the main thread under reads). So one of them stays.
 */
export function keepTicksFast(): void {
  process.nextTick(() => keptTicks.push(executionAsyncResource()));
}

/** What the config files hold; whoever loads them says what is wrong with them. */
function configTexts(args: readonly string[]): string[] {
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
 * Replaces this process by the same one with the settings: same id, same files. Returns where that was done already, or
 * can't be.
 */
export function becomeTunedProcess(args: readonly string[]): void {
  const chosen = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].join(" ");
  const script = process.argv[1];
  if (process.execve === undefined || process.platform === "win32" || script === undefined) return;
  if (/semi-space-size/.test(chosen)) return;
  const compiled = compileCacheFolder();
  const { flags, environment } = settingsFor(configTexts(args));
  process.execve(process.execPath, [process.execPath, ...process.execArgv, ...flags, script, ...args], {
    ...environment,
    ...definedOf(process.env),
    ...(compiled === undefined ? {} : { NODE_COMPILE_CACHE: compiled }),
  });
}

function definedOf(environment: NodeJS.ProcessEnv): Record<string, string> {
  return Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}
