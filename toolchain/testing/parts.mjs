/** The parts of `npm run test:system`: their test files and their requirements. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { listTestFiles } from "./test-files.mjs";

/** @typedef {import("./run-phase.mjs").Phase & { files: string[], runsAlone?: boolean }} Part */

const dockerPackages = ["docker.io", "debootstrap", "docker-registry", "apache2-utils"];
const kubernetesPackages = [
  "containerd",
  "containernetworking-plugins",
  "iptables",
  "ipset",
  "conntrack",
  "iproute2",
  "docker.io",
  "debootstrap",
  "docker-registry",
];
const hostsPackages = ["curl", "debootstrap", "iproute2", "jq", "openssh-client", "procps", "util-linux"];

/**
 * For parts whose files set up their own targets.
 * @type {Partial<Part>}
 */
const allTargets = {
  runsAlone: true,
  needs: ["pulumi", "etcd", "weaviate", "docker", "kubernetes", "versitygw"],
  debian: [...new Set([...hostsPackages, ...kubernetesPackages, ...dockerPackages])],
};

/**
 * A part runs the tests in `test/NAME` and in its `folders`. A test belongs to the part with the longest matching folder.
 * coverage.mjs declares which changes a part checks. A part `runsAlone` if it keeps the host busy, or if other load would
 * disturb its health checks or the latencies that it reacts to.
 * @type {Record<string, { folders?: string[] } & Partial<Part>>}
 */
export const parts = {
  store: {
    folders: ["node-runtime/store", "node-runtime/etcd"],
    needs: ["etcd"],
    debian: ["iproute2"],
  },
  cluster: {
    folders: [
      "node-runtime",
      "toolchain/release/bundle.system.test.ts",
      "toolchain/release/native-addons.system.test.ts",
    ],
    needs: ["etcd"],
    debian: ["gcc", "libc6-dev"],
  },
  "load-balancer": { runsAlone: true, needs: ["etcd"], debian: ["nginx", "apache2-utils"] },
  access: {
    needs: ["pulumi", "etcd"],
    debian: ["nginx"],
  },
  // Generated requests name arbitrary hosts, which a node must not be able to reach.
  openapi: {
    needs: ["schemathesis"],
    debian: ["iproute2"],
    ownNetwork: true,
  },
  overload: { runsAlone: true, needs: ["etcd", "weaviate"], debian: ["iproute2"], ownNetwork: true },
  faults: { runsAlone: true, needs: ["etcd", "checker"], debian: ["iproute2", "iptables", "strace"] },
  "fault-tolerance": { runsAlone: true, folders: ["test/prediction", "node-runtime/fault-tolerance"], needs: ["etcd"] },
  backups: { folders: ["node-runtime/backup"], needs: ["etcd", "versitygw"] },
  recovery: {
    needs: ["etcd"],
    debian: ["iproute2", "iptables", "strace"],
  },
  regions: {
    runsAlone: true,
    folders: ["node-runtime/regions"],
    needs: ["etcd", "versitygw"],
    debian: ["iproute2", "iptables"],
  },
  tracing: {
    needs: ["etcd", "jaeger", "versitygw"],
    debian: ["nginx"],
  },
  workloads: {},
  // Generated options name arbitrary hosts, which a node must not be able to reach.
  impacts: { debian: ["iproute2"], ownNetwork: true },
  procedures: {
    needs: ["pulumi", "etcd", "weaviate", "versitygw"],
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
    needs: ["etcd", "prometheus"],
    debian: ["curl", "jq"],
    prepare: "test/upgrade/old-release.ts",
  },
  inference: {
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
    needs: ["etcd", "weaviate"],
    debian: ["nginx", "curl", "jq", "iproute2"],
    ownNetwork: true,
    prepare: "test/qdrant/python.ts",
  },
  // The AWS clients must not reach AWS.
  sqs: {
    needs: ["etcd"],
    debian: ["nginx", "iproute2"],
    ownNetwork: true,
    prepare: "test/sqs/python.ts",
  },
  artifacts: {
    needs: ["etcd", "versitygw", "ollama", "oras", "helm", "cosign", "conformance"],
    debian: ["nginx", "curl", "jq", "podman", "skopeo", "docker.io", "containerd", "docker-registry"],
  },
  // Chromium aborts all requests when the host gains a network interface, and other tests create them constantly.
  browser: {
    debian: ["chromium", "iproute2"],
    ownNetwork: true,
  },
  engine: {
    folders: ["schema", "toolchain"],
    needs: ["pulumi", "etcd", "ollama", "llama-server", "versitygw", "oras"],
    debian: ["curl", "iproute2", "jq"],
  },
  languages: {
    needs: ["pulumi", "etcd", "language-hosts"],
  },
  // Both build an earlier release, so they need the git history.
  upgrade: {
    needs: ["pulumi", "etcd", "weaviate"],
    debian: ["curl", "iproute2"],
    ownNetwork: true,
    prepare: "test/upgrade/old-release.ts",
  },
  // Runs the documented `npm install`, so it needs the network.
  "upgrade-from-0.1": {
    folders: ["test/upgrade/from-0.1.test.ts"],
    needs: ["pulumi", "etcd", "versitygw"],
  },
  // The validators must not reach AWS.
  aws: {
    needs: ["opentofu", "cfn-lint"],
    debian: ["iproute2"],
    ownNetwork: true,
  },
  previews: { needs: ["pulumi", "etcd", "actionlint"] },
  release: {
    needs: ["actionlint"],
    debian: ["shellcheck", "docker.io", "docker-registry", "zstd"],
  },
  watching: {
    folders: ["test/dashboards"],
    needs: ["etcd", "prometheus"],
    debian: ["prometheus-alertmanager", "prometheus-node-exporter", "prometheus-nginx-exporter", "nginx", "chromium"],
  },
  runbooks: {
    needs: ["etcd", "weaviate", "prometheus"],
    debian: [
      "prometheus-alertmanager",
      "prometheus-node-exporter",
      "prometheus-nginx-exporter",
      "nginx",
      "curl",
      "jq",
      "openssl",
      "iproute2",
    ],
    ownNetwork: true,
  },
  docker: {
    runsAlone: true,
    needs: ["pulumi", "docker", "etcd", "weaviate", "compose", "ollama", "versitygw", "jaeger"],
    debian: dockerPackages,
    wrapper: "test/support/docker.ts",
  },
  kubernetes: {
    runsAlone: true,
    needs: ["pulumi", "etcd", "weaviate", "kubernetes", "ollama", "versitygw"],
    debian: kubernetesPackages,
    wrapper: "test/support/kubernetes/shared.ts",
  },
  hosts: {
    needs: ["pulumi", "etcd", "weaviate", "ollama", "versitygw"],
    debian: [...hostsPackages, "e2fsprogs", "mount"],
  },
  systemd: {
    needs: ["pulumi", "versitygw"],
    debian: ["debootstrap", "openssh-client", "iproute2", "util-linux", "systemd"],
  },
  move: allTargets,
  gate: { ...allTargets, isStrict: true },
};

/**
 * @param {string} file
 * @returns {string | undefined} the part that a system test, or a file in its folder, belongs to
 */
export function findPart(file) {
  const matches = Object.entries(parts)
    .flatMap(([name, { folders = [] }]) => [`test/${name}`, ...folders].map((folder) => ({ name, folder })))
    .filter(({ folder }) => `${file}/`.startsWith(`${folder}/`));
  return matches.sort((a, b) => b.folder.length - a.folder.length)[0]?.name;
}

/**
 * Lists the parts. `properties` has the property tests, which `npm test` runs with a fixed seed and this with a new one.
 * @param {string} root
 * @returns {Part[]}
 */
export function listParts(root) {
  const { unit, system } = listTestFiles(root);
  const propertyTests = unit.filter((file) => readFileSync(join(root, file), "utf8").includes("fast-check"));
  const engines = Object.entries(parts).map(([name, settings]) => {
    const files = system.filter((file) => findPart(file) === name);
    // One file at a time, because these tests start nodes, browsers and daemons, and wait for them.
    return { ...settings, name, files, concurrency: 1, timeoutSeconds: 3600 };
  });
  return [
    { name: "properties", files: propertyTests, concurrency: 2, timeoutSeconds: 300, runsAlone: true },
    ...engines,
  ];
}
