/** Connects to the cluster of a stack. Pulumi only reads the state. */
import { capture } from "@quorumkit/toolchain/installer/scripts.ts";
import { openProject, openPulumi } from "../preview/setup.ts";
import { dockerPlatform } from "./docker.ts";
import { hostsPlatform } from "./hosts.ts";
import { kubernetesPlatform } from "./kubernetes.ts";
import type { ClusterHandle } from "./members.ts";
import type { WaitOptions } from "./platform.ts";
import { findClusters, selectCluster } from "./stack-state.ts";

export interface ClusterSelector {
  stack: string;
  cluster?: string | undefined;
}

export async function openCluster(
  directory: string,
  { stack, cluster }: ClusterSelector,
  options: WaitOptions,
): Promise<ClusterHandle> {
  const deployed = selectCluster(findClusters(await exportStack(directory, stack)), cluster);
  if (deployed.platform === "hosts") return { deployed, platform: hostsPlatform(deployed, options), ...options };
  const platform =
    deployed.platform === "docker" ? dockerPlatform(deployed, options) : await kubernetesPlatform(deployed, options);
  return { deployed, platform, ...options };
}

/** Returns the state with its secrets, and changes to the project's directory. */
export async function exportStack(directory: string, stack: string): Promise<unknown> {
  const { cli, env, project } = await openPulumi(openProject(directory));
  // The secrets include the join token, which authenticates the health checks.
  const args = ["stack", "export", `--stack=${stack}`, "--show-secrets", "--non-interactive"];
  const { code, stdout, stderr } = await capture(cli, args, { cwd: project, env });
  if (code !== 0) throw new Error(`cannot read the state of stack ${stack}: ${stderr.trim()}`);
  // A relative kubeconfig path in the state is relative to the project.
  process.chdir(project);
  return JSON.parse(stdout) as unknown;
}
