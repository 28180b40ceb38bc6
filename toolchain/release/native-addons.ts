/**
 * Keeps native addons loadable from a bundle. An addon's JavaScript is bundled like any other. Its binaries are copied to
 * `addons/NAME/prebuilds/`, and its `__dirname` points into `addons/NAME/`, so its own loader finds them. The folder is not
 * `node_modules`, because package managers prune that.
 */
import { cpSync, existsSync, globSync, readFileSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, posix, relative, sep } from "node:path";
import type { Plugin } from "esbuild";

interface NativeAddon {
  name: string;
  directory: string;
  /** The prebuilt binaries, relative to the directory. */
  binaries: string[];
}

/** Finds the dependencies of a package that contain `.node` files. */
export function findNativeAddons(packageDirectory: string): NativeAddon[] {
  const manifest = join(packageDirectory, "package.json");
  const { dependencies } = JSON.parse(readFileSync(manifest, "utf8")) as { dependencies: Record<string, string> };
  return Object.keys(dependencies).flatMap((name) => {
    const installed = createRequire(manifest)
      .resolve.paths(name)
      ?.map((path) => join(path, name))
      .find(existsSync);
    if (installed === undefined) throw new Error(`${name} is not installed. Fix: npm install`);
    const directory = realpathSync(installed);
    const files = globSync("**/*.node", { cwd: directory, exclude: ["node_modules"] });
    if (files.length === 0) return [];
    // One bundle serves all platforms, so a binary that was compiled on this host must not go into it.
    const binaries = files.map((file) => file.replaceAll(sep, "/")).filter((file) => file.startsWith("prebuilds/"));
    if (binaries.length === 0) throw new Error(`The native addon ${name} has no binaries in prebuilds/PLATFORM-ARCH/.`);
    return [{ name, directory, binaries: binaries.sort() }];
  });
}

/** Copies the binaries of all platforms, because the host that deploys a bundle may differ from the host that runs it. */
export function copyNativeAddons(addons: readonly NativeAddon[], bundleDirectory: string): void {
  for (const { name, directory, binaries } of addons) {
    for (const file of [...binaries, ...globSync("{LICENSE,NOTICE}*", { cwd: directory })]) {
      cpSync(join(directory, file), join(bundleDirectory, "addons", name, file));
    }
  }
}

/** Adds the platform check to each module of an addon, and replaces its `__dirname`. Requires `bundlePreamble`. */
export function relocateNativeAddons(addons: readonly NativeAddon[]): Plugin {
  return {
    name: "relocate-native-addons",
    setup(builder) {
      builder.onLoad({ filter: /\.[cm]?js$/ }, ({ path }) => {
        const addon = addons.find(({ directory }) => path.startsWith(directory + sep));
        if (addon === undefined) return undefined;
        const folder = posix.join("addons", addon.name, relative(addon.directory, dirname(path)).replaceAll(sep, "/"));
        const location = `bundlePathOf(new URL(${JSON.stringify(folder)}, bundleRoot))`;
        return { contents: platformCheck(addon) + readFileSync(path, "utf8").replaceAll(/\b__dirname\b/g, location) };
      });
    },
  };
}

function platformCheck({ name, binaries }: NativeAddon): string {
  // `darwin-arm64+x64` contains a binary for two architectures.
  const platforms = [...new Set(binaries.map((file) => file.split("/")[1] ?? ""))].flatMap((folder) => {
    const [platform = "", architectures = ""] = folder.split("-");
    return architectures.split("+").map((architecture) => `${platform}-${architecture}`);
  });
  const current = "${process.platform}-${process.arch}";
  const message = `The native addon ${name} does not support ${current}. Supported platforms: ${platforms.join(", ")}.`;
  return `if (!${JSON.stringify(platforms)}.includes(\`${current}\`)) throw new Error(\`${message}\`);`;
}
