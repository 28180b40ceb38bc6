/**
 * The node runtime under test. By default it is the bundle that the images and the npm package ship, because some faults
 * exist only there. TEST_RUNTIME=source selects the TypeScript sources instead.
 */
import { existsSync, readFileSync } from "node:fs";
import { mkdir, readdir, rm, stat, symlink, utimes } from "node:fs/promises";
import { delimiter, dirname, join, relative } from "node:path";
import { hashFiles, listSources } from "./source-files.ts";
import { cacheDirectory, publishDirectory, root, withLock } from "./toolchain.ts";

/** Everything that the bundle is built from. The lock file represents node_modules. */
const sourcePatterns = ["{node-runtime,schema}/**/*.*", "toolchain/release/*.ts", "{package-lock,tsconfig}.json"];

/** Longer than any test run, so that no bundle is removed while a node runs from it. */
const keepUnusedMilliseconds = 24 * 60 * 60 * 1000;

interface TestRuntime {
  /** The package `@quorumkit/node-runtime`. */
  directory: string;
  /** An executable named `quorumkit-node`. */
  command: string;
}

const runtime = await selectRuntime(process.env["TEST_RUNTIME"] || "bundle");

export const runtimeDirectory: string = runtime.directory;
export const nodeCommand: string = runtime.command;
/** The version that its nodes report. A bundle's version ends with a digest. */
export const runtimeVersion: string = (
  JSON.parse(readFileSync(join(runtimeDirectory, "package.json"), "utf8")) as { version: string }
).version;

/** A PATH on which a shell finds the `quorumkit-node` under test, and this repository's other commands. */
export function commandPath(): string {
  return [dirname(nodeCommand), join(root, "node_modules", ".bin"), process.env["PATH"] ?? ""].join(delimiter);
}

async function selectRuntime(kind: string): Promise<TestRuntime> {
  if (kind === "source") {
    return { directory: join(root, "node-runtime"), command: join(root, "node_modules", ".bin", "quorumkit-node") };
  }
  if (kind !== "bundle") throw new Error(`TEST_RUNTIME must be "bundle" or "source", got ${JSON.stringify(kind)}`);
  const entry = await provideBundle();
  return { directory: join(entry, "runtime"), command: join(entry, "bin", "quorumkit-node") };
}

/** Returns the cache entry for the current sources. The cache is outside the checkout, so node_modules can't hide a missing file. */
async function provideBundle(): Promise<string> {
  const cache = cacheDirectory("test-runtime");
  const entry = join(cache, hashFiles(listSources(sourcePatterns)));
  if (!existsSync(entry)) {
    await withLock(
      `${entry}.lock`,
      () => undefined,
      async () => {
        if (existsSync(entry)) return;
        await publishDirectory(entry, (temporary) => buildBundle(temporary, relative(cache, entry)));
        await removeUnused(cache);
      },
    );
  }
  await utimes(entry, new Date(), new Date());
  return entry;
}

async function buildBundle(directory: string, key: string): Promise<void> {
  const { bundleRuntime } = await import("../../toolchain/release/bundle.ts");
  const { entry, inputs } = await bundleRuntime(join(directory, "runtime"));
  const sources = listSources(sourcePatterns);
  // Either mistake would store a bundle under a key that does not describe it.
  if (hashFiles(sources) !== key) throw new Error("the sources changed while the bundle was built; run the test again");
  const unhashed = inputs.filter((input) => !input.includes("node_modules/") && !sources.includes(input));
  if (unhashed.length > 0) throw new Error(`add ${unhashed.join(", ")} to sourcePatterns in test/support/runtime.ts`);
  const bin = join(directory, "bin");
  await mkdir(bin);
  await symlink(relative(bin, entry), join(bin, "quorumkit-node"));
}

async function removeUnused(cache: string): Promise<void> {
  for (const name of await readdir(cache)) {
    // A concurrent run may have removed it.
    const used = (await stat(join(cache, name)).catch(() => undefined))?.mtimeMs ?? Date.now();
    if (Date.now() - used > keepUnusedMilliseconds) await rm(join(cache, name), { recursive: true, force: true });
  }
}
