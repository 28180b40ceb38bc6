/** The download URLs of the tools that only tests run. */
import { toLinuxGoArch } from "../installer/releases.mjs";

/** @typedef {import("../installer/releases.mjs").ReleaseResolver} Finder @typedef {import("../installer/releases.mjs").Release} Release */

/** @type {Finder} */
export const composeRelease = (version, platform, architecture) => {
  const systems = { linux: "linux", darwin: "darwin", win32: "windows" };
  const architectures = { x64: "x86_64", arm64: "aarch64" };
  const system = systems[/** @type {keyof typeof systems} */ (platform)];
  const arch = architectures[/** @type {keyof typeof architectures} */ (architecture)];
  if (system === undefined || arch === undefined) return undefined;
  const suffix = system === "windows" ? ".exe" : "";
  const archive = `docker-compose-${system}-${arch}${suffix}`;
  const url = `https://github.com/docker/compose/releases/download/v${version}/${archive}`;
  return { archive, url, checksumsUrl: `${url}.sha256`, program: `docker-compose${suffix}` };
};

/**
 * Each executable is published separately. Tests run them on Linux only.
 * @param {import("../installer/tools.mjs").Tool} tool @param {string} platform @param {string} architecture
 * @returns {Release[] | undefined}
 */
export function kubernetesReleases(tool, platform, architecture) {
  const arch = toLinuxGoArch(platform, architecture);
  if (arch === undefined) return undefined;
  return tool.builds.map(({ binary }) => {
    const url = `https://dl.k8s.io/release/v${tool.version}/bin/linux/${arch}/${binary}`;
    return { archive: binary, url, checksumsUrl: `${url}.sha256`, program: binary };
  });
}

/** @type {Finder} */
export const kubeRouterRelease = (version, platform, architecture) => {
  const arch = toLinuxGoArch(platform, architecture);
  if (arch === undefined) return undefined;
  const archive = `kube-router_${version}_linux_${arch}.tar.gz`;
  const base = `https://github.com/cloudnativelabs/kube-router/releases/download/v${version}`;
  return { archive, url: `${base}/${archive}`, checksumsUrl: `${base}/kube-router_${version}_checksums.txt` };
};

/** @type {Finder} */
export const corednsRelease = (version, platform, architecture) => {
  const arch = toLinuxGoArch(platform, architecture);
  if (arch === undefined) return undefined;
  const archive = `coredns_${version}_linux_${arch}.tgz`;
  const url = `https://github.com/coredns/coredns/releases/download/v${version}/${archive}`;
  return { archive, url, checksumsUrl: `${url}.sha256` };
};

/** @type {Finder} */
export const kubeconformRelease = (version, platform, architecture) => {
  const arch = toLinuxGoArch(platform, architecture);
  if (arch === undefined) return undefined;
  const archive = `kubeconform-linux-${arch}.tar.gz`;
  const base = `https://github.com/yannh/kubeconform/releases/download/v${version}`;
  return { archive, url: `${base}/${archive}`, checksumsUrl: `${base}/CHECKSUMS` };
};
