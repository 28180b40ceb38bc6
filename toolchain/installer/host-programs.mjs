/** The programs that quorumkit installs on Linux hosts, at the versions of the default images. */
import { basename, dirname } from "node:path";
import { Problem } from "./problem.mjs";
import { ensureTool } from "./provide-tool.mjs";
import { githubRelease, linuxRelease } from "./releases.mjs";
import { etcdTool } from "./tools.mjs";
import { engineTools } from "./workloads/index.mjs";

/** @typedef {import("./tools.mjs").Tool} Tool */

export { hostGlibcVersion } from "./provide-tool.mjs";

export const hostNodeVersion = "24.24.0";

/** @param {string} option */
const useOwn = (option) => `use their package manager, and set target.hosts.binaries.${option} to its path`;

/**
 * prometheus/promu: `cmd/tarball.go` and `cmd/checksum.go`.
 * @param {string} name
 * @param {string} version
 * @returns {Tool}
 */
const prometheusProject = (name, version) => ({
  name,
  version,
  builds: [],
  release: linuxRelease((wanted, arch) =>
    githubRelease(`prometheus/${name}`, wanted, `${name}-${wanted}.linux-${arch}.tar.gz`, "sha256sums.txt"),
  ),
  install: useOwn(name),
});

export const prometheusRelease = prometheusProject("prometheus", "3.13.5");

/** @type {readonly Tool[]} */
const monitoringTools = [
  prometheusRelease,
  prometheusProject("alertmanager", "0.35.0"),
  prometheusProject("node_exporter", "1.13.1"),
  {
    name: "grafana",
    version: "12.4.9",
    builds: [],
    release: linuxRelease((version, arch) => {
      const archive = `grafana-${version}.linux-${arch}.tar.gz`;
      const url = `https://dl.grafana.com/oss/release/${archive}`;
      return { archive, url, checksumsUrl: `${url}.sha256`, tree: true };
    }),
    install: useOwn("grafana"),
  },
];

/** @type {readonly Tool[]} */
export const hostTools = [
  { ...etcdTool, install: `${etcdTool.install}. Then set consensus.binary to its path` },
  ...engineTools.map((tool) => ({
    ...tool,
    install: `${tool.install}. Then set the engine's binary option to its path`,
  })),
  ...monitoringTools,
  // nginx publishes executables only as packages of distributions.
  { name: "nginx", version: "1.31.1", builds: [], condaPackages: ["nginx=1.31.1"], install: useOwn("nginx") },
];

/**
 * Gets a tool for a host. Executables on this host's PATH are not used, because their version and libraries are unknown.
 * @param {Tool} tool
 * @param {"x64" | "arm64"} linuxArch
 * @param {boolean} gpus whether it must support GPUs, which the builds on conda-forge do not
 * @returns {Promise<string>} the folder to copy. The executable is in it, or in its `sbin` or `bin`
 */
export async function ensureHostTool(tool, linuxArch, gpus) {
  const folder = await ensureTool({ ...tool, linuxArch, ...(gpus && { condaPackages: undefined }) }).catch((error) => {
    if (error instanceof Problem && monitoringTools.includes(tool)) {
      error.remedies.push("deploy without monitoring: remove the role monitoring in target.hosts.list");
    }
    throw error;
  });
  return basename(folder) === "bin" ? dirname(folder) : folder;
}
