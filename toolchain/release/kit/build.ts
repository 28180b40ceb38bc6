/**
 * `npm run build`: builds the package `quorumkit`. dist/kit has its content, and dist/quorumkit-VERSION.tgz is the tarball
 * for `npm install`. `--unpacked` builds only dist/kit, which is enough for an install from a git URL.
 */
import { execFileSync } from "node:child_process";
import { cpSync, rmSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import process from "node:process";
import { bundleRuntime } from "../bundle.ts";
import { writeImageParts } from "../image-parts.ts";
import { buildLibraries } from "./library.ts";
import { publishedManifest, writeLegacyPackages, writeJson } from "./manifest.ts";
import { copyToKit, kit, root } from "./paths.ts";
import { buildPrograms } from "./programs.ts";

async function buildKit(): Promise<void> {
  rmSync(kit, { recursive: true, force: true });
  await buildLibraries();
  const [{ inputs }] = await Promise.all([bundleRuntime(join(kit, "runtime")), buildPrograms()]);
  // The package's programs load the installer scripts unbundled.
  copyToKit(["toolchain/installer/*.mjs", "toolchain/installer/{go,workloads}/**/*.*"]);
  writeImageParts(join(kit, "toolchain", "image"), inputs);
  writeLegacyPackages();
}

/** Packs the kit with a manifest without repository-only fields. Returns the tarball's path. */
function pack(): string {
  const output = dirname(kit);
  const stagingDirectory = join(output, "package");
  rmSync(stagingDirectory, { recursive: true, force: true });
  const manifest = publishedManifest();
  const files = (manifest["files"] as string[]).filter((name) => !name.startsWith("!"));
  for (const name of [...files, "README.md", "LICENSE"])
    cpSync(join(root, name), join(stagingDirectory, name), { recursive: true });
  writeJson(join(stagingDirectory, "package.json"), manifest);
  const packed = execFileSync("npm", ["pack", "--json", "--pack-destination", output, stagingDirectory], {
    encoding: "utf8",
  });
  rmSync(stagingDirectory, { recursive: true });
  const [{ filename }] = JSON.parse(packed) as [{ filename: string }];
  return join(output, filename);
}

await buildKit();
console.log(`built ${relative(process.cwd(), kit)}`);
if (!process.argv.includes("--unpacked")) {
  const file = pack();
  console.log(`packed ${relative(process.cwd(), file)} (${(statSync(file).size / 1e6).toFixed(1)} MB)`);
}
