/** Templates for the files of a new project. Pure. */
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import type { SystemName } from "@quorumkit/schema";

/** The supported values of `target.kind`. */
export const targets = ["single-node", "local-cluster", "compose", "kubernetes", "hosts"] as const;
export type Target = (typeof targets)[number];

export interface ProjectPlan {
  name: string;
  system: SystemName;
  target: Target;
}

interface Template {
  /** A human-readable description of the deployment. */
  title: string;
  component: string;
  /** In addition to the outputs that all components have. */
  outputs: readonly string[];
  /** Outputs that can be undefined. */
  optionalOutputs: readonly string[];
  /** Lines of the stack file in addition to name and system. */
  options: readonly string[];
}

const templates: Readonly<Record<Target, Template>> = {
  "single-node": {
    title: "one node on this host",
    component: "SingleNode",
    outputs: ["dataDirectory"],
    optionalOutputs: ["statusPage"],
    options: ["preset: development"],
  },
  "local-cluster": {
    title: "three nodes on this host",
    component: "LocalCluster",
    outputs: ["addresses", "statusPages"],
    optionalOutputs: [],
    options: ["preset: development", "members: 3", "target: { kind: local-cluster }"],
  },
  compose: {
    title: "three nodes in Docker containers, with a load balancer, alerts and dashboards",
    component: "ComposeCluster",
    outputs: [],
    optionalOutputs: ["grafanaAddress", "grafanaPassword"],
    options: ["preset: development", "members: 3", "target: { kind: compose }"],
  },
  kubernetes: {
    title: "three nodes on Kubernetes, with a load balancer, alerts and dashboards",
    component: "KubernetesCluster",
    outputs: ["namespace"],
    optionalOutputs: ["grafanaPassword"],
    options: ["preset: development", "members: 3", "target: { kind: kubernetes }"],
  },
  hosts: {
    title: "three nodes on your Linux hosts, with load balancers, alerts and dashboards",
    component: "HostCluster",
    outputs: ["loadBalancerAddresses", "privatePorts"],
    optionalOutputs: ["monitoringTunnel", "grafanaAddress", "grafanaPassword", "scrapeConfig", "alertRules"],
    options: [
      "target:",
      "  kind: hosts",
      "  hosts:",
      "    ssh_user: root # or a user with passwordless sudo",
      "    listen_on: address # not on the hosts' other interfaces",
      "    firewall: { enabled: true } # requires nftables on the hosts",
      "    list: # replace these example addresses, with private ones if the hosts have them",
      "      - { name: a, address: 192.0.2.1, zone: zone-1, roles: [member, load-balancer] }",
      "      - { name: b, address: 192.0.2.2, zone: zone-2, roles: [member, load-balancer] }",
      "      - { name: c, address: 192.0.2.3, zone: zone-3, roles: [member, monitoring] }",
    ],
  },
};

export function getTargetTitle(target: Target): string {
  return templates[target].title;
}

/** Returns the files that define the stack. None of them may exist yet. */
export function stackFiles(plan: ProjectPlan): Record<string, string> {
  return { "Pulumi.yaml": projectFile(plan), "Pulumi.dev.yaml": stackFile(plan), "index.ts": program(plan) };
}

function projectFile({ name, system, target }: ProjectPlan): string {
  return `name: ${name}
description: A ${system} cluster, ${getTargetTitle(target)}.
main: index.ts
runtime:
  name: nodejs
  options:
    packagemanager: npm
`;
}

const kubernetesConfig = `  # Otherwise the default Kubernetes provider deletes and recreates the nodes' config to change it.
  kubernetes:enableConfigMapMutable: true
  kubernetes:enableSecretMutable: true
`;

function stackFile({ name, system, target }: ProjectPlan): string {
  const options = templates[target].options.map((line) => `    ${line}\n`).join("");
  return `# yaml-language-server: $schema=node_modules/quorumkit/dist/kit/schema/generated/stack.schema.json
config:
${target === "kubernetes" ? kubernetesConfig : ""}  quorumkit:cluster:
    name: ${name}
    system: ${system}
${options}`;
}

function program({ name, system, target }: ProjectPlan): string {
  const { component, outputs, optionalOutputs } = templates[target];
  const registry = getWorkload(system).registry === undefined ? [] : ["registryHost", "containerdFiles", "pullSecrets"];
  const optional = ["adminToken", "caCertificate", "backupPassword", ...registry, ...optionalOutputs];
  return `/** Deploys the cluster that the stack file defines, for example Pulumi.dev.yaml. */
import { ${["loadStack", component].sort((a, b) => a.localeCompare(b)).join(", ")} } from "quorumkit";

const cluster = new ${component}("${name}", loadStack());

export const { ${["address", "tryIt", "access", "apiKeys", ...outputs].join(", ")} } = cluster;

// These do not apply to every cluster. Pulumi omits a null output, but warns about an undefined one.
${optional.map((output) => `export const ${output} = cluster.${output}.apply((value) => value ?? null);`).join("\n")}
`;
}

/** The tsconfig.json with which Pulumi runs the program. */
export const compilerOptions = `{
  "compilerOptions": {
    "target": "es2022",
    "module": "nodenext",
    "strict": true,
    "skipLibCheck": true,
    "noEmit": true,
    "types": ["node"]
  },
  "files": ["index.ts"]
}
`;

export function readme({ name, system, target }: ProjectPlan): string {
  return `# ${name}

A ${system} cluster: ${getTargetTitle(target)}. [Pulumi.dev.yaml](Pulumi.dev.yaml) defines the cluster, and [index.ts](index.ts) deploys it.

\`\`\`sh
npm install
npx quorumkit doctor --stack dev   # check the prerequisites
npx quorumkit start --stack dev    # install missing tools and run \`pulumi up\`
npx quorumkit stop --stack dev     # destroy the cluster; its data is kept unless keep_data is false
\`\`\`

After you edit Pulumi.dev.yaml, run \`npx quorumkit validate\`, then run \`start\` again to apply the change.

The documentation is in [node_modules/quorumkit/docs](node_modules/quorumkit/docs/README.md).
`;
}
