/** An operator's Pulumi project with the packed package, in which the documented commands run. */
import { rm } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { type ConsumerProject, createConsumerProject, installOffline, packKit } from "../support/packed-kit.ts";

const files = {
  "package.json": JSON.stringify({ name: "orders", type: "module" }),
  "Pulumi.yaml": "name: orders\nmain: index.ts\nruntime: { name: nodejs, options: { typescript: false } }\n",
  "index.ts": `
import * as kit from "quorumkit";

const args = kit.loadStack();
const Cluster = args.target?.kind === "hosts" ? kit.HostCluster : kit.LocalCluster;
export const { address, adminToken, backupPassword, caCertificate, scrapeConfig, alertRules } = new Cluster("cluster", args);
`,
};

let packageUnderTest = process.env["TEST_PACKAGE"];

/** Installs or replaces the package. The default is the package under test. */
export async function installPackage(project: ConsumerProject, tarball?: string): Promise<void> {
  const file = tarball ?? (packageUnderTest ??= await packKit());
  await rm(join(project.directory, "node_modules"), { recursive: true, force: true });
  await installOffline(file, project);
}

export async function createOperatorProject(cleanup: AsyncDisposableStack, tarball?: string): Promise<ConsumerProject> {
  const project = cleanup.adopt(await createConsumerProject(files), ({ remove }) => remove());
  await installPackage(project, tarball);
  Object.assign(project.env, {
    PATH: [join(project.directory, "node_modules", ".bin"), project.env["PATH"]].join(delimiter),
    AWS_EC2_METADATA_DISABLED: "true",
    PULUMI_SKIP_CONFIRMATIONS: "true",
    npm_config_offline: "true",
  });
  return project;
}
