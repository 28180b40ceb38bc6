/** Adds a real addon to a copy of the node runtime, and loads it from each form in which the bundle is distributed. */
import assert from "node:assert/strict";
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { locateRuntime } from "../../components/provider/process/programs.ts";
import { getBundle } from "../../components/provider/unit/bundle.ts";
import { run } from "../../test/support/command.ts";
import { ensureDebianPackages, root } from "../../test/support/toolchain.ts";
import type { RuntimeBundle } from "./bundle.ts";
import { findNativeAddons } from "./native-addons.ts";

const platform = `${process.platform}-${process.arch}`;
const folder = mkdtempSync(join(tmpdir(), "quorumkit-addon-test-"));
const checkout = join(folder, "checkout");
const addon = join(checkout, "node-runtime", "node_modules", "answer");
let bundle: RuntimeBundle;

/** Declares the two Node-API functions that it uses, so that it compiles without headers. */
const addonSource = `
int napi_create_int32(void *env, int value, void **result);
int napi_set_named_property(void *env, void *object, const char *name, void *value);
void *napi_register_module_v1(void *env, void *exports) {
  void *value;
  napi_create_int32(env, 42, &value);
  napi_set_named_property(env, exports, "answer", value);
  return exports;
}`;

function writeFiles(directory: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
}

/** Loads the addon in a new process, and returns its value or the error message. */
async function loadAddon(runtime: string, setup = ""): Promise<string> {
  const script = `const { loadAddon } = await import("${pathToFileURL(join(runtime, "index.mjs")).href}"); ${setup}
    console.log(await loadAddon().then((addon) => addon.default.answer, (error) => error.message));`;
  return (await run(process.execPath, ["--input-type=module", "--eval", script], { cwd: folder })).trim();
}

before(async () => {
  await ensureDebianPackages(["gcc"]);
  for (const name of ["node-runtime", "toolchain/release"]) {
    cpSync(join(root, name), join(checkout, name), { recursive: true });
  }
  for (const name of ["node_modules", "schema", "package.json"]) symlinkSync(join(root, name), join(checkout, name));
  writeFiles(addon, {
    "package.json": '{ "name": "answer", "version": "1.0.0", "main": "lib/index.mjs" }',
    // Like usearch: an ES module that passes its `__dirname` to a CommonJS loader.
    "lib/index.mjs": 'import load from "./load.cjs"; export default load(`${__dirname}/..`);',
    "lib/load.cjs": "module.exports = (top) => require(`${top}/prebuilds/${process.platform}-${process.arch}/a.node`);",
    "a.c": addonSource,
    LICENSE: "MIT",
    "build/Release/a.node": "compiled on the build host",
    "prebuilds/aix-ppc64+s390x/a.node": "for a different platform",
    [`prebuilds/${platform}/a.node`]: "",
  });
  await run("gcc", ["-shared", "-fPIC", "-o", `prebuilds/${platform}/a.node`, "a.c"], { cwd: addon });
  const read = (name: string) => readFileSync(join(root, "node-runtime", name), "utf8");
  writeFiles(join(checkout, "node-runtime"), {
    "package.json": read("package.json").replace('"dependencies": {', '$& "answer": "1.0.0",'),
    "index.ts": `${read("index.ts")}\nexport const loadAddon = () => import("answer");\n`,
  });
  const copy = pathToFileURL(join(checkout, "toolchain", "release", "bundle.ts")).href;
  bundle = await ((await import(copy)) as typeof import("./bundle.ts")).bundleRuntime(join(folder, "runtime"));
  rmSync(checkout, { recursive: true });
});

after(() => {
  rmSync(folder, { recursive: true, force: true });
});

test("the bundle loads the addon, and contains only its prebuilt binaries and its license", async () => {
  assert.equal(await loadAddon(bundle.directory), "42");
  assert.deepEqual(globSync("**/{*.*,LICENSE}", { cwd: join(bundle.directory, "addons", "answer") }).sort(), [
    "LICENSE",
    "prebuilds/aix-ppc64+s390x/a.node",
    `prebuilds/${platform}/a.node`,
  ]);
});

test("the addon is among the inputs from which the SBOM is generated", () => {
  assert.ok(bundle.inputs.includes("node-runtime/node_modules/answer/lib/index.mjs"));
});

test("on an unsupported platform the error lists the supported ones", async () => {
  assert.equal(
    await loadAddon(bundle.directory, 'Object.defineProperty(process, "arch", { value: "mips" });'),
    `The native addon answer does not support ${process.platform}-mips. Supported platforms: aix-ppc64, aix-s390x, ${platform}.`,
  );
});

test("the addon loads from the folder that is sent to systemd hosts", async () => {
  const sent = await getBundle(locateRuntime(bundle.directory));
  assert.equal(await loadAddon(dirname(join(sent.directory, sent.entry))), "42");
});

test("the addon loads after npm has packed and installed a package with the layout of the kit", async () => {
  const kit = join(folder, "kit");
  const project = join(folder, "project");
  const optionalDependencies = { "@quorumkit/node-runtime": "file:dist/kit/runtime" };
  writeFiles(kit, {
    "package.json": JSON.stringify({ name: "kit", version: "1.0.0", files: ["dist/kit"], optionalDependencies }),
  });
  cpSync(bundle.directory, join(kit, "dist", "kit", "runtime"), { recursive: true });
  writeFiles(project, { "package.json": "{}" });
  await run("npm", ["pack", kit], { cwd: project });
  await run("npm", ["install", "--offline", "--no-audit", "./kit-1.0.0.tgz"], { cwd: project });
  assert.equal(await loadAddon(join(project, "node_modules", "kit", "dist", "kit", "runtime")), "42");
});

test("an addon without prebuilt binaries fails the build", () => {
  const directory = join(folder, "compiled-only");
  writeFiles(directory, {
    "package.json": '{ "dependencies": { "local": "1.0.0" } }',
    "node_modules/local/build/Release/local.node": "",
  });
  assert.throws(() => findNativeAddons(directory), /The native addon local has no binaries in prebuilds/);
});
