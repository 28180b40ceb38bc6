/** The pinned tools that only tests run. The modules under `go/` build them if no release can be downloaded. */
import { fileURLToPath } from "node:url";
import { prometheusRelease } from "../installer/host-programs.mjs";
import { githubRelease, linuxRelease } from "../installer/releases.mjs";
import { pulumiDependencies } from "../installer/tools.mjs";

/** @typedef {import("../installer/tools.mjs").Tool} Tool */

/**
 * @param {string} name
 * @returns {string} the folder of a Go module under `go/`
 */
export const goModule = (name) => fileURLToPath(new URL(`go/${name}`, import.meta.url));

/** Standalone Docker Compose, with which tests start the generated compose.yaml. @type {Tool & { minimumVersion: string }} */
export const composeTool = {
  name: "docker-compose",
  version: "2.40.0",
  minimumVersion: "2.24.0",
  builds: [
    {
      binary: "docker-compose",
      folder: goModule("compose"),
      package: "github.com/docker/compose/v2/cmd",
      ldflags: "-X github.com/docker/compose/v2/internal.Version=v2.40.0",
    },
  ],
  // docker/compose: `Dockerfile` and `.github/workflows/ci.yml`.
  release: linuxRelease((version, arch) => ({
    ...githubRelease("docker/compose", version, `docker-compose-linux-${arch === "amd64" ? "x86_64" : "aarch64"}`),
    program: "docker-compose",
  })),
  install: "https://docs.docker.com/compose/install, or your package manager",
  condaPackages: ["docker-compose=2.40"],
};

/** A Docker CLI with `docker stack config`, to validate the generated Swarm stack. Its downloads have no checksums. @type {Tool & { minimumVersion: string }} */
export const dockerCliTool = {
  name: "docker-cli",
  version: "28.5.0",
  minimumVersion: "25.0.0",
  builds: [
    {
      binary: "docker",
      folder: goModule("docker-cli"),
      package: "github.com/docker/cli/cmd/docker",
      ldflags: "-X github.com/docker/cli/cli/version.Version=28.5.0",
    },
  ],
  install: "https://docs.docker.com/engine/install/binaries, or your package manager",
  condaPackages: ["docker-cli=28"],
};

/** Checks the histories that the fault tests record. Its source is in this repository, so it is always built. @type {Tool} */
export const checkerTool = {
  name: "linearizability-checker",
  version: "(porcupine 1.3.1)",
  builds: [{ binary: "linearizability-checker", folder: goModule("linearizability"), package: "." }],
  install: "go build in toolchain/testing/go/linearizability, and put its path in QUORUMKIT_LINEARIZABILITY_CHECKER",
};

/**
 * Generates the code that `pulumi import` prints, for its test. An official Node.js language host does this itself, but the
 * version that can be built from source is too old.
 * @type {Tool}
 */
export const importCodeTool = {
  name: "import-code",
  version: "(Pulumi 3.259.0)",
  builds: [
    {
      binary: "pulumi-language-nodejs",
      folder: goModule("import-code"),
      package: ".",
      unoptimized: pulumiDependencies,
    },
  ],
  install: "go build in toolchain/testing/go/import-code",
};

/**
 * Run Pulumi programs in YAML and Python. The Python host is from the last SDK module that contains it, so it cannot generate
 * SDKs.
 * @type {Tool}
 */
export const languageHostsTool = {
  name: "language-hosts",
  version: "(YAML 1.36.0, Python 3.68.0)",
  builds: [
    {
      binary: "pulumi-language-yaml",
      folder: goModule("language-yaml"),
      package: "github.com/pulumi/pulumi-yaml/cmd/pulumi-language-yaml",
      unoptimized: pulumiDependencies,
    },
    {
      binary: "pulumi-language-python",
      // The module of the Node.js host contains this one too.
      folder: "language-nodejs",
      package: "github.com/pulumi/pulumi/sdk/v3/python/cmd/pulumi-language-python",
      unoptimized: pulumiDependencies,
    },
  ],
  install: "go build in toolchain/testing/go/language-yaml and toolchain/installer/go/language-nodejs",
};

const kubernetesPrograms = [
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kubelet",
  "kube-proxy",
  "kubectl",
];

/** The Kubernetes that tests start on this host. @type {Tool & { minorVersion: string }} */
export const kubernetesTool = {
  name: "kubernetes",
  version: "1.33.3",
  minorVersion: "1.33",
  builds: kubernetesPrograms.map((binary) => ({
    binary,
    folder: goModule("kubernetes"),
    package: `k8s.io/kubernetes/cmd/${binary}`,
    ldflags: ["gitVersion=v1.33.3", "gitMajor=1", "gitMinor=33"]
      .map((setting) => `-X k8s.io/component-base/version.${setting}`)
      .join(" "),
  })),
  // kubernetes/release: `pkg/release/release.go`.
  release: linuxRelease((version, arch) =>
    kubernetesPrograms.map((program) => {
      const url = `https://dl.k8s.io/release/v${version}/bin/linux/${arch}/${program}`;
      return { archive: program, url, checksumsUrl: `${url}.sha256`, program };
    }),
  ),
  install: "https://kubernetes.io/releases/download, with the 1.33 binaries in one directory on PATH",
  condaPackages: ["kubernetes-server=1.33", "kubernetes-node=1.33", "kubernetes-client=1.33"],
};

/** Enforces NetworkPolicies in the test cluster. @type {Tool} */
export const kubeRouterTool = {
  name: "kube-router",
  version: "2.1.0",
  builds: [
    {
      binary: "kube-router",
      folder: goModule("kube-router"),
      package: "github.com/cloudnativelabs/kube-router/v2/cmd/kube-router",
    },
  ],
  // cloudnativelabs/kube-router: `.goreleaser.yml`.
  release: linuxRelease((version, arch) =>
    githubRelease(
      "cloudnativelabs/kube-router",
      version,
      `kube-router_${version}_linux_${arch}.tar.gz`,
      `kube-router_${version}_checksums.txt`,
    ),
  ),
  install:
    "https://github.com/cloudnativelabs/kube-router/releases/tag/v2.1.0, and put its directory in QUORUMKIT_KUBERNETES",
};

/** The test cluster's DNS: CoreDNS with the required plugins. @type {Tool} */
export const corednsTool = {
  name: "coredns",
  version: "1.12.4",
  builds: [{ binary: "coredns", folder: goModule("coredns"), package: "." }],
  // coredns/coredns: `Makefile.release`.
  release: linuxRelease((version, arch) =>
    githubRelease("coredns/coredns", version, `coredns_${version}_linux_${arch}.tgz`),
  ),
  install: "https://github.com/coredns/coredns/releases/tag/v1.12.4, and put its directory in QUORUMKIT_KUBERNETES",
};

/** Reports the resource usage of the test cluster's pods and nodes. Its release has no checksums. @type {Tool} */
export const metricsServerTool = {
  name: "metrics-server",
  version: "0.7.2",
  builds: [
    {
      binary: "metrics-server",
      folder: goModule("metrics-server"),
      package: "sigs.k8s.io/metrics-server/cmd/metrics-server",
      ldflags: "-X sigs.k8s.io/metrics-server/pkg/version.gitVersion=v0.7.2",
    },
  ],
  install:
    "https://github.com/kubernetes-sigs/metrics-server/releases/tag/v0.7.2, and put its directory in QUORUMKIT_KUBERNETES",
};

/** Serves Prometheus series to the test cluster's HorizontalPodAutoscalers. It has no release binaries. @type {Tool} */
export const prometheusAdapterTool = {
  name: "prometheus-adapter",
  version: "0.12.0",
  builds: [
    {
      binary: "prometheus-adapter",
      folder: goModule("prometheus-adapter"),
      package: "sigs.k8s.io/prometheus-adapter/cmd/adapter",
    },
  ],
  install: "go build in toolchain/testing/go/prometheus-adapter, and put its directory in QUORUMKIT_KUBERNETES",
};

/** The pod workload for tests of the cluster itself. Its source is in this repository, so it is always built. @type {Tool} */
export const podTool = {
  name: "pod",
  version: "(of this repository)",
  builds: [{ binary: "pod", folder: goModule("pod"), package: "." }],
  install: "go build in toolchain/testing/go/pod, and put its directory in QUORUMKIT_KUBERNETES",
};

/**
 * Issues certificates in the test cluster. It wraps cert-manager's controllers in a program of this repository, so it is
 * always built.
 * @type {Tool}
 */
export const certManagerTool = {
  name: "cert-manager",
  version: "1.17.2",
  builds: [{ binary: "cert-manager", folder: goModule("cert-manager"), package: "." }],
  install: "go build in toolchain/testing/go/cert-manager, and put its directory in QUORUMKIT_KUBERNETES",
};

/** Validates manifests without a cluster. @type {Tool} */
export const kubeconformTool = {
  name: "kubeconform",
  version: "0.7.0",
  builds: [
    {
      binary: "kubeconform",
      folder: goModule("kubeconform"),
      package: "github.com/yannh/kubeconform/cmd/kubeconform",
      ldflags: "-X main.version=v0.7.0",
    },
  ],
  // yannh/kubeconform: `.goreleaser.yml`.
  release: linuxRelease((version, arch) =>
    githubRelease("yannh/kubeconform", version, `kubeconform-linux-${arch}.tar.gz`, "CHECKSUMS"),
  ),
  install: "https://github.com/yannh/kubeconform/releases/tag/v0.7.0, and put its directory in QUORUMKIT_KUBERNETES",
};

/** An S3 server backed by a folder, in which tests store backups. @type {Tool} */
export const versitygwTool = {
  name: "versitygw",
  version: "1.8.0",
  builds: [
    {
      binary: "versitygw",
      folder: goModule("versitygw"),
      package: "github.com/versity/versitygw/cmd/versitygw",
      ldflags: "-X main.Version=v1.8.0",
    },
  ],
  // versity/versitygw: `.goreleaser.yaml`.
  release: linuxRelease((version, arch) =>
    githubRelease(
      "versity/versitygw",
      version,
      `versitygw_v${version}_Linux_${arch === "amd64" ? "x86_64" : arch}.tar.gz`,
      "checksums.txt",
    ),
  ),
  install: "https://github.com/versity/versitygw/releases/tag/v1.8.0, and put its path in QUORUMKIT_VERSITYGW",
};

/** Receives traces over OTLP/HTTP and serves Jaeger's query API. Its `main` is in this repository, so it is always built. @type {Tool} */
export const jaegerTool = {
  name: "jaeger",
  version: "1.75.0",
  builds: [
    {
      binary: "jaeger",
      folder: goModule("jaeger"),
      package: ".",
      unoptimized: ["github.com/...", "go.opentelemetry.io/...", "google.golang.org/..."],
    },
  ],
  install: "go build in toolchain/testing/go/jaeger, and put its path in QUORUMKIT_JAEGER",
};

/** The Prometheus of the default image, and its promtool. @type {Tool} */
export const prometheusTool = {
  ...prometheusRelease,
  builds: ["prometheus", "promtool"].map((binary) => ({
    binary,
    folder: goModule("prometheus"),
    package: `github.com/prometheus/prometheus/cmd/${binary}`,
    ldflags: "-X github.com/prometheus/common/version.Version=3.13.5",
    // The SDKs of the other service discovery mechanisms are most of the code.
    tags: ["remove_all_sd", "enable_dns_sd"],
    unoptimized: ["k8s.io/...", "github.com/aws/...", "github.com/Azure/..."],
  })),
  install: "https://github.com/prometheus/prometheus/releases/tag/v3.13.5",
};

/** Lints GitHub workflows. Only the tests of the examples need it. @type {Tool} */
export const actionlintTool = {
  name: "actionlint",
  version: "1.7.12",
  builds: [
    { binary: "actionlint", folder: goModule("actionlint"), package: "github.com/rhysd/actionlint/cmd/actionlint" },
  ],
  // rhysd/actionlint: `.goreleaser.yaml`.
  release: linuxRelease((version, arch) =>
    githubRelease(
      "rhysd/actionlint",
      version,
      `actionlint_${version}_linux_${arch}.tar.gz`,
      `actionlint_${version}_checksums.txt`,
    ),
  ),
  install: "https://github.com/rhysd/actionlint/releases/tag/v1.7.12, and put its path in QUORUMKIT_ACTIONLINT",
};

/** The conformance suite of the OCI distribution specification. It has no releases, so it is always built. @type {Tool} */
export const conformanceTool = {
  name: "oci-conformance",
  version: "(distribution-spec 97274622c111)",
  builds: [
    {
      binary: "oci-conformance",
      folder: goModule("oci-conformance"),
      package: "github.com/opencontainers/distribution-spec/conformance",
    },
  ],
  install: "go build in toolchain/testing/go/oci-conformance, and put its path in QUORUMKIT_OCI_CONFORMANCE",
};

/** A client for OCI artifacts. @type {Tool} */
export const orasTool = {
  name: "oras",
  version: "1.2.3",
  builds: [{ binary: "oras", folder: goModule("oras"), package: "oras.land/oras/cmd/oras" }],
  // oras-project/oras: `.goreleaser.yml`.
  release: linuxRelease((version, arch) =>
    githubRelease(
      "oras-project/oras",
      version,
      `oras_${version}_linux_${arch}.tar.gz`,
      `oras_${version}_checksums.txt`,
    ),
  ),
  install: "https://github.com/oras-project/oras/releases/tag/v1.2.3, and put its path in QUORUMKIT_ORAS",
  condaPackages: ["oras=1.2.3"],
};

/** A client for charts in OCI registries. @type {Tool} */
export const helmTool = {
  name: "helm",
  version: "4.2.0",
  builds: [],
  install: "https://github.com/helm/helm/releases/tag/v4.2.0, and put its path in QUORUMKIT_HELM",
  condaPackages: ["kubernetes-helm=4.2.0"],
};

/** Signs OCI artifacts. @type {Tool} */
export const cosignTool = {
  name: "cosign",
  version: "3.0.4",
  builds: [],
  install: "https://github.com/sigstore/cosign/releases/tag/v3.0.4, and put its path in QUORUMKIT_COSIGN",
  condaPackages: ["cosign=3.0.4"],
};

/** llama.cpp's server, an OpenAI-compatible backend for the inference gateway. @type {Tool} */
export const llamaServerTool = {
  name: "llama-server",
  version: "9222",
  builds: [],
  install: "https://github.com/ggml-org/llama.cpp/releases/tag/b9222, and put its path in QUORUMKIT_LLAMA_SERVER",
  condaPackages: ["llama.cpp=9222=cpu*"],
};

/** The store of BullMQ, a peer in the task benchmark. @type {Tool} */
export const redisTool = {
  name: "redis-server",
  version: "8.8.0",
  builds: [],
  install: "https://github.com/redis/redis/releases/tag/8.8.0, and put the path of redis-server in QUORUMKIT_REDIS",
  condaPackages: ["redis-server=8.8.0"],
};

/** OpenTofu and the Terraform AWS provider, whose schema validates the AWS resources. They take 1.4 GB. @type {Tool} */
export const openTofuTool = {
  name: "opentofu",
  version: "1.11.5",
  builds: [],
  install:
    "put OpenTofu 1.11 (as tofu) and terraform-provider-aws 6.46 in one directory, and its path in QUORUMKIT_OPENTOFU",
  condaPackages: ["opentofu=1.11.5", "terraform-provider-aws=6.46.0"],
};
