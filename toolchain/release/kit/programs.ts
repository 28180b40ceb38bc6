/** Bundles the package's programs with their dependencies: the provider, the CLI and the policy pack. */
import { chmodSync, cpSync } from "node:fs";
import { join, posix } from "node:path";
import { build, type Plugin } from "esbuild";
import { preserveImportMeta, bundlePreamble } from "../import-meta.ts";
import { copyToKit, kit, kubernetesClient, root } from "./paths.ts";

/** Maps each entry point to the files that are copied unchanged with it. */
const programs = {
  "components/provider/main.ts": ["components/provider/pulumi-resource-quorumkit", "components/generated/*.json"],
  "cli/main.ts": ["cli/quorumkit.mjs"],
  "policy/pack.ts": ["policy/analyzer.mjs", "policy/PulumiPolicy.yaml"],
} as const;

export async function buildPrograms(): Promise<void> {
  for (const [source, files] of Object.entries(programs)) {
    await bundleProgram(source);
    copyToKit(files);
  }
  for (const file of ["cli/quorumkit.mjs", "policy/analyzer.mjs"]) chmodSync(join(kit, file), 0o755);
  // Given a folder, `pulumi package add` and `pulumi install` look for this name, because they don't know the package's yet.
  const launcher = join(kit, "components", "provider", "pulumi-resource-");
  cpSync(`${launcher}quorumkit`, launcher);
}

async function bundleProgram(source: string): Promise<void> {
  const directory = posix.dirname(source);
  await build({
    absWorkingDir: root,
    entryPoints: [source],
    outdir: join(kit, directory),
    outExtension: { ".js": ".mjs" },
    bundle: true,
    // Code that only some commands and resources need is loaded on demand.
    splitting: true,
    chunkNames: "part-[name]-[hash]",
    format: "esm",
    platform: "node",
    target: "node22",
    keepNames: true,
    logLevel: "warning",
    legalComments: "eof",
    plugins: [preserveImportMeta(root), markExternals(directory)],
    banner: { js: bundlePreamble(posix.relative(directory, ".")) },
  });
}

/** Keeps the project's Pulumi SDK and the Kubernetes client external, and rejects imports of provider SDKs. */
function markExternals(directory: string): Plugin {
  return {
    name: "leave-out",
    setup(builder) {
      builder.onResolve({ filter: /^@/ }, ({ path }) => {
        if (path === "@pulumi/pulumi") return { external: true, path };
        // They would load the whole SDK, including the TypeScript compiler.
        if (/^@pulumi\/(?:aws|docker|kubernetes)$/.test(path))
          return { errors: [{ text: `${directory} loads ${path}` }] };
        return undefined;
      });
      builder.onResolve({ filter: /\/client\.ts$/ }, ({ path, resolveDir }) => {
        if (join(resolveDir, path) !== join(root, kubernetesClient.source)) return undefined;
        return { external: true, path: posix.relative(directory, kubernetesClient.file).replace(/^(?!\.)/, "./") };
      });
    },
  };
}
