/** Finds the test files, and groups them for `npm test` and `npm run test:system`. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";

/** @typedef {import("./run-phase.mjs").Phase} Phase */

const skippedFolders = new Set(["node_modules", "dist"]);

/**
 * @param {string} folder
 * @returns {string[]} the test files under it, in a fixed order
 */
function findTestFiles(folder) {
  if (!existsSync(folder)) return [];
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      return entry.name.startsWith(".") || skippedFolders.has(entry.name) ? [] : findTestFiles(path);
    }
    return /\.test\.(ts|mjs)$/.test(entry.name) ? [path] : [];
  });
}

/**
 * Outside test/, a test that needs a real engine or long waits is named `*.system.test.*`.
 * @param {string} file
 */
function isSystemTest(file) {
  return file.startsWith("test/") || /\.system\.test\.\w+$/.test(file);
}

/**
 * Lists the test files: fast `unit` tests next to the code, and slow `system` tests that use real engines.
 * @param {string} root
 * @returns {{ unit: string[], system: string[] }} relative to it, with forward slashes
 */
export function listTestFiles(root) {
  const files = findTestFiles(root).map((file) => relative(root, file).replaceAll("\\", "/"));
  return { unit: files.filter((file) => !isSystemTest(file)), system: files.filter(isSystemTest) };
}

/**
 * The parts of `npm run test:system` and their requirements. A part runs the tests in `test/NAME` and in its `folders`. A
 * change must pass all parts that list its folder. A test belongs to the part with the longest matching folder.
 * @type {Record<string, { folders: string[] } & Partial<Phase>>}
 */
export const parts = {
  store: {
    folders: ["node-runtime/store", "node-runtime/etcd", "node-runtime/api/key-value"],
    needs: ["etcd"],
    debian: ["iproute2"],
  },
  cluster: {
    folders: [
      "node-runtime",
      "node-runtime/cluster",
      "toolchain/release/bundle.system.test.ts",
      "toolchain/release/native-addons.system.test.ts",
    ],
    needs: ["etcd"],
    debian: ["gcc", "libc6-dev"],
  },
  "load-balancer": {
    folders: ["node-runtime/balancer", "components/services/load-balancer", "schema/workloads"],
    needs: ["etcd"],
    debian: ["nginx", "apache2-utils"],
  },
  access: {
    folders: ["node-runtime/http/access", "node-runtime/api", "components/plan", "schema/presets"],
    needs: ["pulumi", "etcd"],
    debian: ["nginx"],
  },
  // Generated requests name arbitrary hosts, which a node must not be able to reach.
  openapi: {
    folders: ["docs/openapi.json", "docs/openapi-ollamamax.json", "docs/openapi-grape.json", "docs/openapi-maif.json"],
    needs: ["schemathesis"],
    debian: ["iproute2"],
    ownNetwork: true,
  },
  overload: {
    folders: ["node-runtime/http/json-body.ts"],
    needs: ["etcd", "weaviate"],
    debian: ["iproute2"],
    ownNetwork: true,
  },
  faults: {
    folders: ["node-runtime/store", "node-runtime/cluster", "node-runtime/etcd"],
    needs: ["etcd", "checker"],
    debian: ["iproute2", "iptables", "strace"],
  },
  "fault-tolerance": { folders: ["test/prediction", "node-runtime/fault-tolerance"], needs: ["etcd"] },
  backups: { folders: ["node-runtime/backup", "node-runtime/object-store"], needs: ["etcd", "versitygw"] },
  recovery: {
    folders: ["node-runtime/fault-tolerance/reconciler"],
    needs: ["etcd"],
    debian: ["iproute2", "iptables", "strace"],
  },
  regions: { folders: ["node-runtime/regions"], needs: ["etcd", "versitygw"], debian: ["iproute2", "iptables"] },
  tracing: {
    folders: ["node-runtime/tracing", "node-runtime/common/spans.ts", "node-runtime/balancer"],
    needs: ["etcd", "jaeger", "versitygw"],
    debian: ["nginx"],
  },
  workloads: { folders: ["node-runtime/workloads", "schema/workloads"] },
  procedures: {
    folders: ["docs/runbooks/procedures", "test/workloads/fixture.ts"],
    needs: ["pulumi", "etcd", "weaviate"],
    debian: ["curl", "iproute2"],
    ownNetwork: true,
  },
  sequences: {
    folders: ["test/procedures/sequences"],
    needs: ["pulumi", "etcd", "weaviate"],
    debian: ["iproute2"],
    ownNetwork: true,
  },
  tasks: {
    folders: ["node-runtime/workloads/tasks", "schema/workloads/tasks", "docs/workers.md", "docs/task-management.md"],
    needs: ["etcd"],
    debian: ["curl", "jq"],
    prepare: "test/upgrade/old-release.ts",
  },
  inference: {
    folders: ["test/support/mock-ollama", "test/support/ollama", "node-runtime/workloads/inference"],
    needs: ["etcd", "ollama", "llama-server"],
  },
  // Two ports of Weaviate listen on all addresses.
  vectors: {
    folders: ["node-runtime/workloads/vectors"],
    needs: ["pulumi", "etcd", "weaviate"],
    debian: ["nginx", "curl", "jq", "iproute2", "iptables"],
    ownNetwork: true,
  },
  qdrant: {
    folders: ["node-runtime/workloads/vectors", "schema/workloads/vectors"],
    needs: ["etcd", "weaviate"],
    debian: ["nginx", "curl", "jq", "iproute2"],
    ownNetwork: true,
    prepare: "test/qdrant/python.ts",
  },
  // The AWS clients must not reach AWS.
  sqs: {
    folders: [
      "node-runtime/workloads/tasks",
      "schema/workloads/tasks",
      "node-runtime/http/access/sigv4.ts",
      "docs/sqs.md",
    ],
    needs: ["etcd"],
    debian: ["nginx", "iproute2"],
    ownNetwork: true,
    prepare: "test/sqs/python.ts",
  },
  artifacts: {
    folders: ["node-runtime/workloads/artifacts", "docs/maif.md", "docs/maif-clients.md"],
    needs: ["etcd", "versitygw", "ollama", "oras", "helm", "cosign", "conformance"],
    debian: ["nginx", "curl", "jq", "podman", "skopeo", "docker.io", "containerd", "docker-registry"],
  },
  // Chromium aborts all requests when the host gains a network interface, and other tests create them constantly.
  browser: {
    folders: ["node-runtime/status-page", "toolchain/release/docs"],
    debian: ["chromium", "iproute2"],
    ownNetwork: true,
  },
  engine: {
    folders: ["components", "schema", "stacks", "examples", "toolchain"],
    needs: ["pulumi", "etcd", "ollama", "llama-server", "versitygw", "oras"],
    debian: ["curl", "iproute2", "jq"],
  },
  languages: {
    folders: [
      ...["components/construct.ts", "components/provider/core", "components/generated", "schema/emit"],
      ...["examples/yaml", "examples/python", "toolchain/release/sdks.ts", "toolchain/release/go"],
    ],
    needs: ["pulumi", "etcd", "language-hosts"],
  },
  // Both build an earlier release, so they need the git history.
  upgrade: {
    folders: [
      "components/targets/local-cluster",
      "components/provider/process",
      "node-runtime/backup/repository/record.ts",
    ],
    needs: ["pulumi", "etcd", "weaviate"],
    debian: ["curl", "iproute2"],
    ownNetwork: true,
    prepare: "test/upgrade/old-release.ts",
  },
  // Runs the documented `npm install`, so it needs the network.
  "upgrade-from-0.1": {
    folders: ["test/upgrade/from-0.1.test.ts", "docs/upgrading.md"],
    needs: ["pulumi", "etcd", "versitygw"],
  },
  // The validators must not reach AWS.
  aws: {
    folders: ["components/aws", "stacks/prod.yaml", "examples/aws-production"],
    needs: ["opentofu", "cfn-lint"],
    debian: ["iproute2"],
    ownNetwork: true,
  },
  previews: { folders: ["cli/preview", "examples/pull-request"], needs: ["pulumi", "etcd", "actionlint"] },
  release: {
    folders: [".github", "toolchain/release/publish", "toolchain/bin/release.mjs", "toolchain/installer/releases.mjs"],
    needs: ["actionlint"],
    debian: ["shellcheck", "docker.io", "docker-registry", "zstd"],
  },
  watching: {
    folders: ["test/dashboards", "alerts", "dashboards", "schema/metrics", "schema/workloads"],
    needs: ["etcd", "prometheus"],
    debian: [
      ...["prometheus-alertmanager", "prometheus-node-exporter", "prometheus-nginx-exporter"],
      ...["nginx", "chromium"],
    ],
  },
  runbooks: {
    folders: ["docs/runbooks", "alerts/rules", "alerts/workloads"],
    needs: ["etcd", "weaviate", "prometheus"],
    debian: [
      ...["prometheus-alertmanager", "prometheus-node-exporter", "prometheus-nginx-exporter"],
      ...["nginx", "curl", "jq", "openssl", "iproute2"],
    ],
    ownNetwork: true,
  },
  docker: {
    folders: [
      ...["components/resources/docker", "components/targets/compose", "components/provider/docker"],
      ...["examples/containers", "examples/aws-production", "toolchain/image", "node-runtime/Dockerfile"],
      ...["toolchain/release/image-parts.ts", "toolchain/release/build-images.ts"],
      ...["components/images", "components/provider/images", "cli/images.ts"],
    ],
    needs: ["pulumi", "docker", "etcd", "compose", "ollama", "versitygw", "jaeger"],
    debian: ["docker.io", "debootstrap", "docker-registry", "apache2-utils"],
    wrapper: "test/support/docker.ts",
  },
  kubernetes: {
    folders: ["components/targets/kubernetes", "components/provider/kubernetes", "policy", "test/support/kubernetes"],
    needs: ["pulumi", "etcd", "kubernetes", "ollama", "versitygw"],
    debian: [
      ...["containerd", "containernetworking-plugins", "iptables", "ipset", "conntrack", "iproute2"],
      ...["docker.io", "debootstrap", "docker-registry"],
    ],
  },
  hosts: {
    folders: ["components/targets/hosts", "cli/recover/hosts.ts", "docs/quickstart/hosts.md", "docs/hosts.md"],
    needs: ["pulumi", "etcd", "weaviate", "ollama", "versitygw"],
    debian: ["curl", "debootstrap", "iproute2", "jq", "openssh-client", "procps", "util-linux"],
  },
  systemd: {
    folders: ["components/targets/single-node", "components/resources/host", "components/provider/unit"],
    needs: ["pulumi", "versitygw"],
    debian: ["debootstrap", "openssh-client", "iproute2", "util-linux", "systemd"],
  },
};

/**
 * @param {string} name
 * @param {string} file
 * @returns {number} the length of the part's longest matching folder, or 0
 */
function matchLength(name, file) {
  const folders = [`test/${name}`, ...(parts[name]?.folders ?? [])];
  return Math.max(0, ...folders.filter((folder) => `${file}/`.startsWith(`${folder}/`)).map(({ length }) => length));
}

/**
 * @param {string} file
 * @returns {string | undefined} the part that a system test belongs to
 */
export function findPart(file) {
  const names = Object.keys(parts).filter((name) => matchLength(name, file) > 0);
  return names.sort((a, b) => matchLength(b, file) - matchLength(a, file))[0];
}

/**
 * Lists the parts. `properties` has the property tests, which `npm test` runs with a fixed seed and this with a new one.
 * @param {string} root
 * @returns {Phase[]}
 */
export function listParts(root) {
  const { unit, system } = listTestFiles(root);
  const propertyTests = unit.filter((file) => readFileSync(join(root, file), "utf8").includes("fast-check"));
  const engines = Object.entries(parts).map(([name, { needs, debian, ownNetwork, prepare, wrapper }]) => {
    const files = system.filter((file) => findPart(file) === name);
    // One file at a time, because these tests start nodes, browsers and daemons, and wait for them.
    return { name, files, concurrency: 1, timeoutSeconds: 3600, needs, debian, ownNetwork, prepare, wrapper };
  });
  const properties = { name: "properties", files: propertyTests, concurrency: 2, timeoutSeconds: 300 };
  return [properties, ...engines].filter(({ files }) => files.length > 0);
}

/**
 * @param {readonly string[]} changed files, relative to the root
 * @returns {string[]} the parts that they must pass
 */
export function findAffectedParts(changed) {
  return Object.keys(parts).filter((name) => changed.some((file) => matchLength(name, file) > 0));
}

/**
 * Lists the steps of `npm test`. The lists in `parallel` run in parallel, each in order. The smoke tests run last, because
 * they must not compete for the host.
 * @param {string} root
 * @returns {{ parallel: Phase[][], smoke: Phase }}
 */
export function listSteps(root) {
  return {
    parallel: [
      [
        { name: "types", command: ["typescript-native/bin/tsc", "--noEmit"] },
        { name: "format", command: ["oxfmt/bin/oxfmt", "--check"] },
        { name: "lint", command: ["oxlint/bin/oxlint"] },
        { name: "knip", command: ["knip/bin/knip.js", "--no-progress"] },
      ],
      // One process more than a small host has cores, because many tests wait for the disk or for timers.
      [{ name: "unit", files: listTestFiles(root).unit, concurrency: 3, timeoutSeconds: 300, sharesProcesses: true }],
    ],
    smoke: {
      name: "smoke",
      files: ["test/engine/smoke.test.ts", "test/engine/package.test.ts"],
      needs: ["pulumi", "etcd"],
      concurrency: 2,
      timeoutSeconds: 600,
    },
  };
}
