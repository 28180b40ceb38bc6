/**
 * The tools that this project runs, each at a pinned version. The modules under `go/` build a tool if its official release
 * is unreachable. Do not change their versions: they are the last that a Go module proxy serves completely.
 *
 * @typedef {{ module: string, path: string }} ModuleFile a file of a Go module
 * @typedef {{ binary: string, folder: string, package: string, ldflags?: string, fromModules?: ModuleFile[],
 * tags?: string[], unoptimized?: string[] }} GoBuild `folder` is absolute or relative to `go/`;
 * `fromModules` are copied next to the sources, which embed them;
 * `unoptimized` packages are compiled without optimization, to save build time
 * @typedef {{ name: string, version: string, builds: GoBuild[], install: string, condaPackages?: string[],
 * release?: import("./releases.mjs").ReleaseResolver, preferConda?: boolean, buildTime?: string,
 * linuxArch?: "x64" | "arm64", builtVersion?: string }} Tool `builtVersion` is set if `builds` are older than `version`;
 * `linuxArch` selects the tool for a Linux host instead of this one; `release` is omitted
 * if no release has a checksum; `condaPackages` are its packages on conda-forge; `preferConda` tries them
 * before the official release; `buildTime` is announced before a build
 */
import { craneRelease, etcdRelease, pulumiRelease } from "./releases.mjs";

/**
 * Pulumi spends its time in gRPC, Protocol Buffers and the standard library, so only those are worth optimizing. Every build
 * that links Pulumi uses this list, because Go reuses a compiled package only if its flags are the same.
 */
export const pulumiDependencies = [
  "github.com/...",
  "cloud.google.com/...",
  "google.golang.org/api/...",
  "go.opentelemetry.io/...",
];

/**
 * The Pulumi CLI and its Node.js language host. They share a folder, as in the official release, because the CLI warns if it
 * finds the language host anywhere else.
 * @type {Tool & { minimumVersion: string }}
 */
export const pulumiTool = {
  name: "pulumi",
  version: "3.259.0",
  minimumVersion: "3.200.0",
  release: pulumiRelease,
  builds: [
    {
      binary: "pulumi",
      folder: "pulumi",
      package: "github.com/pulumi/pulumi/pkg/v3/cmd/pulumi",
      ldflags: "-X github.com/pulumi/pulumi/sdk/v3/go/common/version.Version=3.259.0",
      // Omits Envoy's xDS, which only the gRPC client of Cloud Storage needs. Pulumi uses the HTTP client.
      tags: ["disable_grpc_modules"],
      unoptimized: pulumiDependencies,
    },
    {
      binary: "pulumi-language-nodejs",
      folder: "language-nodejs",
      package: "github.com/pulumi/pulumi/sdk/v3/nodejs/cmd/pulumi-language-nodejs",
      unoptimized: pulumiDependencies,
    },
  ],
  buildTime: "about 4 minutes on 2 idle cores",
  install: "curl -fsSL https://get.pulumi.com | sh -s -- --version 3.259.0",
};

/**
 * The Docker provider; its version is the lowest that the range of `@pulumi/docker` allows.
 *
 * @type {Tool}
 */
export const dockerPlugin = {
  name: "pulumi-resource-docker",
  version: "4.11.2",
  builds: [{ binary: "pulumi-resource-docker", folder: "provider-docker", package: "." }],
  install: "pulumi plugin install resource docker 4.11.2",
};

/**
 * The Kubernetes provider; its version is the lowest that the range of `@pulumi/kubernetes` allows.
 *
 * @type {Tool}
 */
export const kubernetesPlugin = {
  name: "pulumi-resource-kubernetes",
  version: "4.25.0",
  builds: [
    {
      binary: "pulumi-resource-kubernetes",
      folder: "provider-kubernetes",
      package: ".",
      // These packages are half of the compiled code, and only their type registration runs.
      unoptimized: ["github.com/pulumi/pulumi-kubernetes/sdk/v4/..."],
      fromModules: [
        {
          module: "github.com/pulumi/pulumi-kubernetes/provider/v4",
          path: "cmd/pulumi-resource-kubernetes/schema.json",
        },
      ],
    },
  ],
  install: "pulumi plugin install resource kubernetes 4.25.0",
};

/**
 * etcd and its tools, in one folder. Members communicate with each other, so all must run 3.6.
 * @type {Tool & { minorVersion: string }}
 */
export const etcdTool = {
  name: "etcd",
  version: "3.6.17",
  minorVersion: "3.6",
  release: etcdRelease,
  builds: [
    { binary: "etcd", folder: "etcd", package: "go.etcd.io/etcd/server/v3" },
    { binary: "etcdctl", folder: "etcd", package: "go.etcd.io/etcd/etcdctl/v3" },
    { binary: "etcdutl", folder: "etcd", package: "go.etcd.io/etcd/etcdutl/v3" },
  ],
  install: "https://github.com/etcd-io/etcd/releases/tag/v3.6.17, or your package manager",
};

/** Copies images between registries without a Docker daemon. @type {Tool} */
export const craneTool = {
  name: "crane",
  version: "0.21.6",
  release: craneRelease,
  builds: [],
  condaPackages: ["crane=0.21.6"],
  install: "brew install crane, or https://github.com/google/go-containerregistry/releases",
};

/**
 * How to get the executable of a workload's engine.
 *
 * @typedef {object} EngineDetails
 * @property {string} title its display name
 * @property {string} variable the environment variable with its path, as the node reads it
 * @property {string} minimumVersion
 * @property {{ args: string[], env?: Record<string, string> }} [versionCommand] without it, PATH is not searched
 * @property {{ value: string, identifier: string }} [requestedBy] what a stack file or program contains if nodes run it. Without
 * it, the provider gets the executable when it starts a node that needs it
 * @property {boolean} [inNodeImage] the node image contains it
 * @typedef {Tool & EngineDetails} EngineTool `name` is that of the executable
 */

/** The oldest Go that builds the modules under `go/` (their `go` directive). */
export const minimumGoVersion = "1.26.0";

/** The oldest Node.js that these scripts run on. Everything else runs on the pinned one in node_modules. */
export const minimumNodeVersion = "18.3.0";
