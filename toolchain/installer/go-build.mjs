import { chmodSync, cpSync } from "node:fs";
import os from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { executableName } from "./locate.mjs";
import { capture } from "./process.mjs";
import { toLinuxGoArch } from "./releases.mjs";
import { minimumGoVersion } from "./tools.mjs";
import { isAtLeast } from "./versions.mjs";

const modules = join(dirname(fileURLToPath(import.meta.url)), "go");
const goSettings = {
  CGO_ENABLED: "0",
  GOTOOLCHAIN: "local",
  GOFLAGS: "-mod=readonly -buildvcs=false",
  // Most compiler runs exit before garbage matters, and collecting it takes an eighth of the build time.
  GOGC: "off",
  GOMEMLIMIT: "2GiB",
};

/**
 * @param {import("./tools.mjs").GoBuild} build
 * @returns {string} the folder of its Go module
 */
export function sourceFolder(build) {
  return resolve(modules, build.folder);
}

/**
 * @param {import("./tools.mjs").GoBuild} build
 * @returns {string[]} the flags of `go build`
 */
export function buildFlags(build) {
  // Debug information is not linked (-s -w), so it is not generated either. This saves 5% of the build time.
  const ldflags = ["-s", "-w", build.ldflags].filter(Boolean).join(" ");
  const noDwarf = "-dwarf=false";
  return [
    "-trimpath",
    `-gcflags=all=${noDwarf}`,
    ...(build.tags ? [`-tags=${build.tags.join(",")}`] : []),
    ...(build.unoptimized ?? []).map((packages) => `-gcflags=${packages}=-N -l ${noDwarf}`),
    "-ldflags",
    ldflags,
  ];
}

/**
 * Returns the installed Go's version, or the reason why no Go can build the pinned modules.
 * @param {NodeJS.ProcessEnv} env
 * @returns {Promise<{ version: string, missing?: undefined } | { version?: undefined, missing: string }>}
 */
export async function findGo(env = process.env) {
  const result = await capture("go", ["env", "GOVERSION"], { env: { ...env, GOTOOLCHAIN: "local" }, timeout: 20_000 });
  if (result.code !== 0) return { missing: "Go is not installed (no `go` on PATH)" };
  const version = result.stdout.trim();
  if (!isAtLeast(version, minimumGoVersion)) return { missing: `Go is ${version}, older than ${minimumGoVersion}` };
  return { version };
}

/**
 * Downloads a module if needed, verifies it against the go.sum in `cwd`, and returns its read-only folder.
 * @param {string} module required by the go.mod in `cwd`
 * @param {string} cwd
 * @returns {Promise<string>}
 */
export async function downloadModule(module, cwd) {
  const result = await capture("go", ["mod", "download", "-json", module], {
    cwd,
    env: { ...process.env, ...goSettings },
  });
  const output = /** @type {{ Dir?: string, Error?: string }} */ (result.stdout ? JSON.parse(result.stdout) : {});
  if (result.code === 0 && output.Dir) return output.Dir;
  throw new Error(`fetching the Go module ${module}: ${output.Error ?? errorLines(result.stderr)}`);
}

/**
 * @param {string} text
 * @returns {string} Go's last output lines, without progress messages
 */
function errorLines(text) {
  const lines = text.split("\n").filter((line) => line.trim() && !/^go: (downloading|extracting|finding)/.test(line));
  return lines.slice(-8).join("\n");
}

/**
 * Builds one pinned Go program into a folder.
 * @param {import("./tools.mjs").GoBuild} build
 * @param {string} folder
 * @param {(text: string) => void} onProgress
 * @param {string} [linuxArch] cross-compiles for a Linux host
 */
export async function goBuild(build, folder, onProgress, linuxArch) {
  const target = linuxArch
    ? { GOOS: "linux", GOARCH: toLinuxGoArch("linux", linuxArch), GOAMD64: "v1", GOARM64: "v8.0" }
    : {};
  const env = { ...process.env, ...goSettings, ...target };
  const cwd = join(folder, `source-${basename(build.folder)}`);
  cpSync(sourceFolder(build), cwd, { recursive: true });
  for (const { module, path } of build.fromModules ?? []) {
    const copy = join(cwd, basename(path));
    cpSync(join(await downloadModule(module, cwd), path), copy);
    // Module files are read-only, and these copies must be removable.
    chmodSync(copy, 0o644);
  }

  let fetched = 0;
  const list = ["list", "-deps", ...buildFlags(build), "-f", "{{if .Stale}}{{.ImportPath}}{{end}}", build.package];
  const stale = await capture("go", list, {
    cwd,
    env,
    onLine: (line, stream) => {
      if (stream === "stderr" && line.startsWith("go: downloading")) onProgress(`${++fetched} Go modules fetched`);
    },
  });
  if (stale.code !== 0) throw new Error(`fetching its Go modules: ${errorLines(stale.stderr)}`);

  const total = stale.stdout.split("\n").filter(Boolean).length;
  let compiled = 0;
  const reportProgress = () => onProgress(compiled < total - 1 ? `${compiled} of ${total} packages` : "linking");
  reportProgress();
  const output = join(folder, executableName(build.binary));
  // One single-threaded compiler per core needs an eighth less CPU time than compilers whose threads compete.
  const parallelism = ["-p", String(os.availableParallelism?.() ?? os.cpus().length)];
  const result = await capture(
    "go",
    ["build", "-v", ...parallelism, ...buildFlags(build), "-o", output, build.package],
    {
      cwd,
      env: { ...env, GOMAXPROCS: "1" },
      onLine: (line, stream) => {
        if (stream !== "stderr" || !/^[\w./-]+$/.test(line)) return;
        compiled++;
        reportProgress();
      },
    },
  );
  if (result.code !== 0) throw new Error(`go build exited with code ${result.code}: ${errorLines(result.stderr)}`);
}
