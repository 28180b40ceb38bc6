/** Finds the executables of the test Kubernetes cluster, and downloads or builds the missing ones. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { contentKey, publishDirectory, toolsDirectory } from "../installer/cache.mjs";
import { findGo, downloadModule } from "../installer/go-build.mjs";
import { locateKubernetes, getKubernetesOverride } from "./locate.mjs";
import { Problem } from "../installer/problem.mjs";
import { ensureTool } from "../installer/provide-tool.mjs";
import { ensureEtcd } from "../installer/provide.mjs";
import { logNote, withProgress } from "../installer/terminal.mjs";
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
  prometheusAdapterTool,
} from "./tools.mjs";

/**
 * @typedef {Awaited<ReturnType<typeof ensureKubernetes>>} KubernetesPrograms
 * @typedef {"prometheus-operator" | "cert-manager" | "gateway-api" | "vertical-pod-autoscaler"} CrdProject
 */

/** Returns the paths of the executables. Linux only. */
export async function ensureKubernetes() {
  const { platform } = process;
  if (platform !== "linux") {
    throw new Problem("Installing Kubernetes", `the test cluster requires Linux, but this is ${platform}`, [
      "run these tests on Linux, or in a Linux virtual machine",
    ]);
  }
  // Sequential, because each build uses all CPUs.
  const etcd = await ensureEtcd();
  const pod = await ensureClusterTool(podTool);
  const router = await ensureClusterTool(kubeRouterTool);
  const dns = await ensureClusterTool(corednsTool);
  const metrics = await ensureClusterTool(metricsServerTool);
  const kubernetes = await ensureControlPlane();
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
export async function ensureCertManager() {
  return join(await ensureClusterTool(certManagerTool), "cert-manager");
}

/** @returns {Promise<string>} prometheus-adapter, which serves the external metrics API */
export async function ensurePrometheusAdapter() {
  return join(await ensureClusterTool(prometheusAdapterTool), "prometheus-adapter");
}

/** @returns {Promise<string>} kubeconform, which validates manifests without a cluster */
export async function ensureKubeconform() {
  return join(await ensureClusterTool(kubeconformTool), "kubeconform");
}

/** @returns {Promise<string>} the folder of the core Kubernetes executables */
async function ensureControlPlane() {
  const programs = kubernetesTool.builds.map(({ binary }) => binary);
  const override = getKubernetesOverride(programs);
  if (override) return override;
  const { minorVersion } = kubernetesTool;
  const found = await locateKubernetes({ minorVersion, programs, onRejected: logNote });
  return found ?? ensureClusterTool(kubernetesTool);
}

/**
 * @param {import("../installer/tools.mjs").Tool} tool
 * @returns {Promise<string>} its folder
 */
async function ensureClusterTool(tool) {
  return getKubernetesOverride(tool.builds.map(({ binary }) => binary)) ?? ensureTool(tool);
}

/** The Go module that pins the versions of the CRD sources, unless `list` names a different one. */
const moduleList = "custom-resources";

/** @type {Record<CrdProject, { module: string, list?: string, folder: string, files: RegExp }>} */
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
export const crdProjects = /** @type {CrdProject[]} */ (Object.keys(sources));

/**
 * Downloads the upstream CRD files once, and returns their paths.
 * @param {readonly CrdProject[]} projects
 * @returns {Promise<string[]>}
 */
export async function ensureCrds(projects) {
  const folders = await Promise.all(projects.map(ensureProjectCrds));
  return folders.flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)));
}

/**
 * @param {CrdProject} name
 * @returns {Promise<string>}
 */
async function ensureProjectCrds(name) {
  const { module, list = moduleList, folder, files } = sources[name];
  const pinned = goModule(list);
  const settings = [module, folder, files.source, withoutTemplate.toString()];
  const directory = join(toolsDirectory(), `definitions-${name}-${contentKey([pinned], settings)}`);
  if (existsSync(directory)) return directory;
  const label = `the CRDs of ${name}`;
  const go = await findGo();
  if (!go.version) {
    throw new Problem(`Getting ${label}`, String(go.missing), [
      `install Go ${minimumGoVersion} or later (https://go.dev/dl, or your package manager) to fetch them`,
    ]);
  }
  const fetchCrds = async () => {
    const from = join(await downloadModule(module, pinned), folder);
    await publishDirectory(directory, async (temporary) => {
      mkdirSync(temporary, { recursive: true });
      for (const file of readdirSync(from).filter((entry) => files.test(entry))) {
        writeFileSync(join(temporary, file), withoutTemplate(readFileSync(join(from, file), "utf8")));
      }
    });
  };
  try {
    await withProgress(`fetching ${label}`, fetchCrds, `fetched ${label}`);
    return directory;
  } catch (error) {
    throw new Problem(`Getting ${label}`, /** @type {Error} */ (error).message, [
      "check the network and GOPROXY, then run this again",
    ]);
  }
}

/**
 * Replaces Helm template expressions with a placeholder. They occur only in labels, which have no effect.
 * @param {string} text a CRD that may contain Helm templates
 * @returns {string} YAML
 */
export function withoutTemplate(text) {
  return text.replaceAll(/'\{\{[^']*\}\}'/g, "chart");
}
