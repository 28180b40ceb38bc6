/** Finds the executables of the test Kubernetes cluster, and downloads or builds the missing ones. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { contentKey, publishDirectory, toolsDirectory } from "../installer/cache.mjs";
import { findGo, moduleFolder } from "../installer/go-build.mjs";
import { locateKubernetes, namedKubernetesFolder } from "./locate.mjs";
import { Problem } from "../installer/problem.mjs";
import { provideTool } from "../installer/provide-tool.mjs";
import { provideEtcd } from "../installer/provide.mjs";
import { corednsRelease, kubeconformRelease, kubernetesReleases, kubeRouterRelease } from "./releases.mjs";
import { note, withProgress } from "../installer/terminal.mjs";
import { minimumGoVersion } from "../installer/tools.mjs";
import {
  certManagerTool,
  goModule,
  corednsTool,
  kubeconformTool,
  kubernetesTool,
  kubeRouterTool,
  metricsServerTool,
  podTool,
} from "./tools.mjs";

/**
 * @typedef {import("../installer/releases.mjs").Release} Release
 * @typedef {Awaited<ReturnType<typeof provideKubernetes>>} KubernetesPrograms
 * @typedef {"prometheus-operator" | "cert-manager" | "gateway-api" | "vertical-pod-autoscaler"} CustomResources
 */

/** Returns the paths of the executables. Linux only. */
export async function provideKubernetes() {
  const { platform, arch } = process;
  if (platform !== "linux") {
    throw new Problem("Getting Kubernetes", `its machines are parts of a Linux system, and this one is ${platform}`, [
      "run these tests on Linux, or in a virtual machine with it",
    ]);
  }
  // Sequential, because each build uses all CPUs.
  const etcd = await provideEtcd();
  const pod = await provide(podTool);
  const router = await provide(kubeRouterTool, kubeRouterRelease(kubeRouterTool.version, platform, arch));
  const dns = await provide(corednsTool, corednsRelease(corednsTool.version, platform, arch));
  const metrics = await provide(metricsServerTool);
  const kubernetes = await provideControlPlane();
  return {
    etcd,
    kubeApiserver: join(kubernetes, "kube-apiserver"),
    kubeControllerManager: join(kubernetes, "kube-controller-manager"),
    kubeScheduler: join(kubernetes, "kube-scheduler"),
    kubelet: join(kubernetes, "kubelet"),
    kubeProxy: join(kubernetes, "kube-proxy"),
    kubectl: join(kubernetes, "kubectl"),
    kubeRouter: join(router, "kube-router"),
    coredns: join(dns, "coredns"),
    metricsServer: join(metrics, "metrics-server"),
    /** The pod workload for tests of the cluster itself: toolchain/testing/go/pod. */
    pod: join(pod, "pod"),
  };
}

/** @returns {Promise<string>} the controllers of cert-manager */
export async function provideCertManager() {
  return join(await provide(certManagerTool), "cert-manager");
}

/** @returns {Promise<string>} kubeconform, which validates manifests without a cluster */
export async function provideKubeconform() {
  const release = kubeconformRelease(kubeconformTool.version, process.platform, process.arch);
  return join(await provide(kubeconformTool, release), "kubeconform");
}

/** @returns {Promise<string>} the folder of the core Kubernetes executables */
async function provideControlPlane() {
  const programs = kubernetesTool.builds.map(({ binary }) => binary);
  const named = namedKubernetesFolder(programs);
  if (named) return named;
  const { minorVersion } = kubernetesTool;
  const found = await locateKubernetes({ minorVersion, programs, onRejected: note });
  return found ?? provide(kubernetesTool, kubernetesReleases(kubernetesTool, process.platform, process.arch));
}

/**
 * @param {import("../installer/tools.mjs").Tool} tool @param {Release | Release[] | null} [release]
 * @returns {Promise<string>} its folder
 */
async function provide(tool, release = null) {
  return namedKubernetesFolder(tool.builds.map(({ binary }) => binary)) ?? provideTool(tool, release);
}

/** The Go module that pins the versions of the CRD sources, unless `list` names a different one. */
const moduleList = "custom-resources";

/** @type {Record<CustomResources, { module: string, list?: string, folder: string, files: RegExp }>} */
const sources = {
  "prometheus-operator": {
    module: "github.com/prometheus-operator/prometheus-operator",
    folder: "example/prometheus-operator-crd",
    files: /_(servicemonitors|podmonitors|prometheusrules)\.yaml$/,
  },
  "cert-manager": {
    module: "github.com/cert-manager/cert-manager",
    list: certManagerTool.name,
    folder: "deploy/crds",
    files: /^crd-.*\.yaml$/,
  },
  "gateway-api": { module: "sigs.k8s.io/gateway-api", folder: "config/crd/standard", files: /\.yaml$/ },
  "vertical-pod-autoscaler": {
    module: "k8s.io/autoscaler/vertical-pod-autoscaler",
    folder: "deploy",
    files: /^vpa-v1-crd-gen\.yaml$/,
  },
};

/** All projects whose CRDs a test cluster can install. */
export const customResources = /** @type {CustomResources[]} */ (Object.keys(sources));

/**
 * Downloads the upstream CRD files once, and returns their paths.
 * @param {readonly CustomResources[]} wanted @returns {Promise<string[]>}
 */
export async function provideCustomResources(wanted) {
  const folders = await Promise.all(wanted.map(provideDefinitions));
  return folders.flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)));
}

/** @param {CustomResources} name @returns {Promise<string>} */
async function provideDefinitions(name) {
  const { module, list = moduleList, folder, files } = sources[name];
  const pinned = goModule(list);
  const settings = [module, folder, files.source, withoutTemplate.toString()];
  const directory = join(toolsDirectory(), `definitions-${name}-${contentKey([pinned], settings)}`);
  if (existsSync(directory)) return directory;
  const what = `the definitions of ${name}`;
  const go = await findGo();
  if (!go.version) {
    throw new Problem(`Getting ${what}`, String(go.missing), [
      `install Go ${minimumGoVersion} or later (https://go.dev/dl, or your package manager): it fetches them`,
    ]);
  }
  const fetchThem = async () => {
    const from = join(await moduleFolder(module, pinned), folder);
    await publishDirectory(directory, async (temporary) => {
      mkdirSync(temporary, { recursive: true });
      for (const file of readdirSync(from).filter((entry) => files.test(entry))) {
        writeFileSync(join(temporary, file), withoutTemplate(readFileSync(join(from, file), "utf8")));
      }
    });
  };
  try {
    await withProgress(`fetching ${what}`, fetchThem, `fetched ${what}`);
    return directory;
  } catch (error) {
    throw new Problem(`Getting ${what}`, /** @type {Error} */ (error).message, [
      "check the network and GOPROXY, then run this again",
    ]);
  }
}

/**
 * Replaces Helm template expressions with a placeholder. They occur only in labels, which have no effect.
 * @param {string} text a CRD that may contain Helm templates @returns {string} YAML
 */
export function withoutTemplate(text) {
  return text.replaceAll(/'\{\{[^']*\}\}'/g, "chart");
}
