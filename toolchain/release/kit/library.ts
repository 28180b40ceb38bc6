/**
 * Builds the libraries that programs import. They are CommonJS, which any Pulumi program can load with any compiler settings
 * and Node.js version. ES modules can import the same names.
 */
import { execFileSync } from "node:child_process";
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { build, type Plugin } from "esbuild";
import { publishedManifest } from "./manifest.ts";
import { copyToKit, entries, kit, kubernetesClient, libraries, root } from "./paths.ts";
import { finalizeTypes, resolveTypesSpecifier } from "./types.ts";

/** Writes the JavaScript and declaration files of all libraries. */
export async function buildLibraries(): Promise<void> {
  compile();
  for (const file of globSync("**/*.{js,d.ts}", { cwd: kit })) {
    const path = join(kit, file);
    writeFileSync(path, rewriteSpecifiers(file.split(sep).join("/"), readFileSync(path, "utf8")));
  }
  finalizeTypes(entries.map((name) => `${name}/index.d.ts`));
  writeFileSync(join(kit, "package.json"), '{ "type": "commonjs" }\n');
  // Editors use it to complete and validate stack files.
  copyToKit(["schema/generated/stack.schema.json"]);
  await bundleKubernetesClient();
  checkDependencies();
}

/** Throws if a library imports a module that is not a dependency of the package. */
function checkDependencies(): void {
  const { dependencies, peerDependencies } = publishedManifest() as Record<string, object>;
  const known = ["node:", ...Object.keys({ ...dependencies, ...peerDependencies })];
  for (const file of globSync(
    Object.keys(libraries).map((name) => `${name}/**/*.js`),
    { cwd: kit },
  )) {
    if (file === kubernetesClient.file) continue;
    for (const [, module = ""] of readFileSync(join(kit, file), "utf8").matchAll(/\brequire\("([^"]+)"\)/g)) {
      const isShipped = module.startsWith(".")
        ? existsSync(join(kit, file, "..", module))
        : known.some((name) => module.startsWith(name));
      if (!isShipped) throw new Error(`${file} imports ${module}, which is neither in the package nor a dependency`);
    }
  }
}

/** Types are checked by `npm test`. */
function compile(): void {
  const config = join(kit, "tsconfig.json");
  const options = {
    extends: join(root, "tsconfig.json"),
    compilerOptions: {
      noEmit: false,
      noCheck: true,
      allowJs: false,
      incremental: false,
      tsBuildInfoFile: null,
      declaration: true,
      module: "commonjs",
      moduleResolution: "bundler",
      verbatimModuleSyntax: false,
      rewriteRelativeImportExtensions: true,
      rootDir: root,
      outDir: kit,
      // The compiler does not emit a file that it reaches only through node_modules.
      paths: Object.fromEntries(
        Object.keys(libraries).map((name) => [`@quorumkit/${name}/internal/*`, [join(root, name, "*")]]),
      ),
      typeRoots: [join(root, "node_modules", "@types")],
    },
    files: [...entries.map((name) => join(root, name, "index.ts")), join(root, "components", "construct.ts")],
    include: [],
  };
  mkdirSync(kit, { recursive: true });
  writeFileSync(config, JSON.stringify(options));
  execFileSync(process.execPath, [join(root, "node_modules", "typescript", "bin", "tsc"), "-p", config], {
    stdio: "inherit",
  });
  rmSync(config);
}

/** Rewrites module specifiers to their paths in the package. */
function rewriteSpecifiers(file: string, text: string): string {
  return text
    .replaceAll(/(["'])([^"'\s]+)\1/g, (all, quote: string, name: string) => {
      const specifier = resolveSpecifier(file, name);
      return specifier === name ? all : `${quote}${specifier}${quote}`;
    })
    .replaceAll("import.meta.dirname", "__dirname");
}

function resolveSpecifier(file: string, module: string): string {
  const to = (target: string) => posix.relative(posix.dirname(file), target).replace(/^(?!\.)/, "./");
  if (/^\.\.?\/.*\.ts$/.test(module)) return module.replace(/\.ts$/, ".js");
  const [, library, path = "index"] = /^@quorumkit\/([a-z-]+)(?:\/internal\/(.+)\.ts)?$/.exec(module) ?? [];
  if (library !== undefined && library in libraries) return to(`${library}/${path}.js`);
  return file.endsWith(".d.ts") ? resolveTypesSpecifier(file, module) : module;
}

/** The Kubernetes client is 15 MB, so only the small part that the kit uses is bundled. */
async function bundleKubernetesClient(): Promise<void> {
  await build({
    entryPoints: [join(root, kubernetesClient.source)],
    outfile: join(kit, kubernetesClient.file),
    bundle: true,
    minify: true,
    keepNames: true,
    format: "cjs",
    platform: "node",
    target: "node18",
    logLevel: "warning",
    legalComments: "eof",
    plugins: [stubApiClients],
  });
}

/** The kit sends its own requests (requests.ts). Without the generated API classes, the client loads four times as fast. */
const stubApiClients: Plugin = {
  name: "leave-out-requests",
  setup(builder) {
    const namespace = "left-out";
    builder.onResolve({ filter: /^(?:undici|\.\/gen\/index\.js)$/ }, ({ path }) => ({ path, namespace }));
    builder.onLoad({ filter: /./, namespace }, () => ({ contents: "module.exports = {};" }));
  },
};
