/**
 * Provides the third-party images that a cluster runs. They are pulled if a registry is reachable. Otherwise, stand-ins with
 * the same names and layout (entry point, paths, user) are built from Debian's packages of the same programs. Debian has no
 * Grafana, so its stand-in only validates its input (stand-ins/grafana.ts). Prometheus and Ollama come from toolchain/.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { build } from "esbuild";
import { readClusterSpec } from "@quorumkit/schema";
import { providePackageFiles } from "./debian-root.ts";
import { baseImage, baseLayers, type Docker, ensureImage, loadOrBuildImages, provideBaseImage } from "./docker.ts";
import { temporaryFolder } from "./temporary.ts";
import { ensurePrometheus, provideOllama, root } from "./toolchain.ts";

/** The supporting services, named as in the cluster's options. */
export const imageKinds = ["prometheus", "alertmanager", "grafana", "nodeExporter", "nginxExporter"] as const;

/** Few tests need Ollama. Its official image is several gigabytes. */
export type ImageKind = (typeof imageKinds)[number] | "ollama";

/** An image that the daemon has. */
export interface ProvidedImage {
  name: string;
  /** True if it was built here or by an earlier test because the official image cannot be pulled. */
  standIn: boolean;
}

interface ImageRecipe {
  /** The base image; Debian by default. */
  from?: string;
  /** Debian packages that supply its files. */
  packages: readonly string[];
  /** Source files (`package/path`) by destination path. In Debian, /bin is /usr/bin. */
  files: Readonly<Record<string, string>>;
  /** Dockerfile lines that follow the files. */
  lines: readonly string[];
  /** Adds files from other sources to the image root. */
  prepare?: (folder: string) => Promise<void>;
}

const grafana = join(import.meta.dirname, "stand-ins", "grafana.ts");
const standInLabel = "quorumkit.stand-in";
const busybox = "busybox/usr/bin/busybox";
/** Most official images are based on busybox, and health checks use its wget. */
const wget = "RUN ln -s busybox /usr/bin/wget";

const recipes: Readonly<Record<ImageKind, ImageRecipe>> = {
  prometheus: {
    packages: ["prometheus", "busybox"],
    prepare: preparePrometheus,
    files: {
      "etc/prometheus/prometheus.yml": "prometheus/etc/prometheus/prometheus.yml",
      "usr/bin/busybox": busybox,
    },
    lines: [
      wget,
      "RUN install --directory --owner=65534 --group=65534 /prometheus && chown -R 65534:65534 /etc/prometheus",
      "USER nobody",
      "EXPOSE 9090",
      "VOLUME /prometheus",
      "WORKDIR /prometheus",
      'ENTRYPOINT ["/bin/prometheus"]',
      'CMD ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]',
    ],
  },
  alertmanager: {
    packages: ["prometheus-alertmanager", "busybox"],
    files: {
      "usr/bin/alertmanager": "prometheus-alertmanager/usr/bin/prometheus-alertmanager",
      "usr/bin/amtool": "prometheus-alertmanager/usr/bin/amtool",
      "etc/alertmanager/alertmanager.yml": "prometheus-alertmanager/etc/prometheus/alertmanager.yml",
      "usr/share/prometheus/alertmanager": "prometheus-alertmanager/usr/share/prometheus/alertmanager",
      "usr/bin/busybox": busybox,
    },
    lines: [
      wget,
      "RUN install --directory --owner=65534 --group=65534 /alertmanager && chown -R 65534:65534 /etc/alertmanager",
      "USER nobody",
      "EXPOSE 9093",
      "VOLUME /alertmanager",
      "WORKDIR /alertmanager",
      'ENTRYPOINT ["/bin/alertmanager"]',
      'CMD ["--config.file=/etc/alertmanager/alertmanager.yml", "--storage.path=/alertmanager"]',
    ],
  },
  nodeExporter: {
    packages: ["prometheus-node-exporter", "busybox"],
    files: {
      "usr/bin/node_exporter": "prometheus-node-exporter/usr/bin/prometheus-node-exporter",
      "usr/bin/busybox": busybox,
    },
    lines: [wget, "EXPOSE 9100", "USER nobody", 'ENTRYPOINT ["/bin/node_exporter"]'],
  },
  // The official image contains only its binary: no shell and no wget.
  nginxExporter: {
    from: "scratch",
    packages: ["prometheus-nginx-exporter", "libc6"],
    files: {
      "usr/bin/nginx-prometheus-exporter": "prometheus-nginx-exporter/usr/bin/prometheus-nginx-exporter",
      lib: "libc6/usr/lib",
      lib64: "libc6/usr/lib64",
    },
    lines: ["EXPOSE 9113", "USER 1001:1001", 'ENTRYPOINT ["/usr/bin/nginx-prometheus-exporter"]'],
  },
  ollama: {
    packages: [],
    files: {},
    prepare: prepareOllama,
    lines: [
      "ENV OLLAMA_HOST=0.0.0.0:11434 NVIDIA_DRIVER_CAPABILITIES=compute,utility NVIDIA_VISIBLE_DEVICES=all",
      "EXPOSE 11434",
      'ENTRYPOINT ["/bin/ollama"]',
      'CMD ["serve"]',
    ],
  },
  grafana: {
    packages: ["busybox"],
    files: { "usr/bin/busybox": busybox },
    prepare: prepareGrafana,
    lines: [
      wget,
      "RUN install --directory --owner=472 --group=0 --mode=0777 /var/lib/grafana /var/log/grafana \\",
      " && install --directory --owner=472 --group=0 /etc/grafana/provisioning",
      "ENV GF_PATHS_DATA=/var/lib/grafana GF_PATHS_PROVISIONING=/etc/grafana/provisioning",
      "EXPOSE 3000",
      "USER 472",
      "WORKDIR /usr/share/grafana",
      'ENTRYPOINT ["/run.sh"]',
    ],
  },
};

/** Returns the default image names from the cluster options. */
export function observabilityImages(): Record<ImageKind, string> {
  const { value } = readClusterSpec({ name: "images", system: "coordinator" });
  if (value === undefined) throw new Error("the schema has no defaults");
  const { modelServers, observability } = value;
  const { prometheus, alertmanager, grafana, nodeExporter, nginxExporter } = observability;
  return {
    prometheus: prometheus.image,
    alertmanager: alertmanager.image,
    grafana: grafana.image,
    nodeExporter: nodeExporter.image,
    nginxExporter: nginxExporter.image,
    ollama: modelServers.image,
  };
}

/** Ensures that the daemon has these images. */
export async function provideImages(
  docker: Docker,
  kinds: readonly ImageKind[] = imageKinds,
): Promise<Partial<Record<ImageKind, ProvidedImage>>> {
  const names = observabilityImages();
  const pulled = await Promise.all(kinds.map((kind) => ensureImage(docker.host, names[kind])));
  const missing = kinds.filter((_kind, index) => pulled[index] !== true);
  if (missing.length > 0) {
    await provideBaseImage(docker);
    const packages = await providePackageFiles(allPackages());
    const inputs = missing.map((kind) => [names[kind], recipes[kind]]);
    const settings = [
      JSON.stringify(inputs),
      packages,
      await baseLayers(docker.docker),
      readFileSync(grafana, "utf8"),
      ...(missing.includes("ollama") ? [await provideOllama()] : []),
    ];
    await loadOrBuildImages(
      docker.docker,
      { names: missing.map((kind) => names[kind]), kind: "others", settings },
      async () => {
        for (const kind of missing) await buildStandIn(docker, names[kind], recipes[kind], packages);
      },
    );
  }
  const format = `{{index .Config.Labels "${standInLabel}"}}`;
  const provided = kinds.map(async (kind) => {
    const label = await docker.docker("image", "inspect", "--format", format, names[kind]);
    return [kind, { name: names[kind], standIn: label.trim() === "true" }] as const;
  });
  return Object.fromEntries(await Promise.all(provided));
}

/** Lists the packages of all images, so that they are downloaded only once. */
function allPackages(): string[] {
  return [...new Set(imageKinds.flatMap((kind) => recipes[kind].packages))].sort();
}

async function buildStandIn({ docker }: Docker, name: string, recipe: ImageRecipe, packages: string): Promise<void> {
  using folder = temporaryFolder();
  const imageRoot = join(folder.path, "root");
  for (const [to, from] of Object.entries(recipe.files)) {
    mkdirSync(dirname(join(imageRoot, to)), { recursive: true });
    cpSync(join(packages, from), join(imageRoot, to), { recursive: true, verbatimSymlinks: true });
  }
  await recipe.prepare?.(imageRoot);
  const dockerfile = [
    `FROM ${recipe.from ?? baseImage}`,
    "COPY root /",
    ...recipe.lines,
    `LABEL ${standInLabel}=true`,
    "",
  ].join("\n");
  writeFileSync(join(folder.path, "Dockerfile"), dockerfile);
  await docker("build", "--quiet", "--tag", name, folder.path);
}

async function preparePrometheus(imageRoot: string): Promise<void> {
  const folder = await ensurePrometheus();
  for (const name of ["prometheus", "promtool"]) cpSync(join(folder, name), join(imageRoot, "usr/bin", name));
}

async function prepareOllama(imageRoot: string): Promise<void> {
  const program = realpathSync(await provideOllama());
  cpSync(program, join(imageRoot, "usr/bin/ollama"));
  const lib = join(program, "../../lib");
  const backends = join(lib, "ollama");
  // Its subdirectories contain GPU libraries.
  const filter = (path: string): boolean => path === backends || !statSync(path).isDirectory();
  cpSync(backends, join(imageRoot, "usr/lib/ollama"), { recursive: true, verbatimSymlinks: true, filter });
  // The conda-forge build needs a newer C++ runtime than Debian's.
  for (const name of ["libstdc++.so.6", "libgcc_s.so.1"].filter((file) => existsSync(join(lib, file)))) {
    cpSync(realpathSync(join(lib, name)), join(imageRoot, "usr/lib", name));
  }
}

async function prepareGrafana(imageRoot: string): Promise<void> {
  const program = join(imageRoot, "usr/share/grafana/stand-in.mjs");
  for (const name of ["usr/share/grafana", "usr/local/bin"]) mkdirSync(join(imageRoot, name), { recursive: true });
  await bundleGrafanaStandIn(program);
  cpSync(join(root, "node_modules", "node", "bin", "node"), join(imageRoot, "usr/local/bin/node"));
  const start = "#!/bin/sh\nexec node /usr/share/grafana/stand-in.mjs\n";
  writeFileSync(join(imageRoot, "run.sh"), start, { mode: 0o755 });
}

export async function bundleGrafanaStandIn(program: string): Promise<void> {
  await build({
    entryPoints: [grafana],
    outfile: program,
    bundle: true,
    platform: "node",
    target: "node24",
    format: "esm",
    banner: { js: 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);' },
    logLevel: "warning",
  });
}
