/** An operator's Pulumi project with the packed package, in which the documented commands run. */
import { rm } from "node:fs/promises";
import { delimiter, join } from "node:path";
import type { Need } from "../../toolchain/installer/provide.mjs";
import { type ConsumerProject, createConsumerProject, installOffline, packKit } from "../support/packed-kit.ts";
import { ensureTools } from "../support/toolchain.ts";

const files = {
  "package.json": JSON.stringify({ name: "orders", type: "module" }),
  "Pulumi.yaml": "name: orders\nmain: index.ts\nruntime: { name: nodejs, options: { typescript: false } }\n",
  "index.ts": `
import * as kit from "quorumkit";

const args = kit.loadStack();
const Cluster = {
  "single-node": kit.SingleNode,
  "local-cluster": kit.LocalCluster,
  hosts: kit.HostCluster,
  compose: kit.ComposeCluster,
  kubernetes: kit.KubernetesCluster,
}[args.target.kind];
export const { address, adminToken, apiKeys, backupPassword, caCertificate, scrapeConfig, alertRules } = new Cluster("cluster", args);
`,
};

let packageUnderTest: Promise<string> | undefined;

/** Installs or replaces the package. The default is the package under test. */
export async function installPackage(project: ConsumerProject, tarball?: string): Promise<void> {
  const file = tarball ?? process.env["TEST_PACKAGE"] ?? (await (packageUnderTest ??= packKit()));
  await rm(join(project.directory, "node_modules"), { recursive: true, force: true });
  await installOffline(file, project);
}

export async function addPlugins({ env }: ConsumerProject, needs: readonly Need[]): Promise<void> {
  const { pluginFolders } = await ensureTools({ needs });
  env["PATH"] = [...pluginFolders, env["PATH"]].join(delimiter);
}

interface ProjectOptions {
  tarball?: string | undefined;
  /** The Pulumi plugins that its target needs. */
  needs?: readonly Need[];
}

export async function createOperatorProject(
  cleanup: AsyncDisposableStack,
  { tarball, needs = [] }: ProjectOptions = {},
): Promise<ConsumerProject> {
  const project = cleanup.adopt(await createConsumerProject(files), ({ remove }) => remove());
  await installPackage(project, tarball);
  await addPlugins(project, needs);
  Object.assign(project.env, {
    PATH: [join(project.directory, "node_modules", ".bin"), project.env["PATH"]].join(delimiter),
    AWS_EC2_METADATA_DISABLED: "true",
    PULUMI_SKIP_CONFIRMATIONS: "true",
    npm_config_offline: "true",
  });
  return project;
}
