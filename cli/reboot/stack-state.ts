/** Finds the hosts of a cluster, and what runs on each, in the Pulumi state. */
import * as z from "zod";
import { apiAddress } from "@quorumkit/components/internal/plan/endpoints.ts";
import { getNodeBinary } from "@quorumkit/components/internal/plan/systemd-unit.ts";
import type { ClusterNode } from "@quorumkit/components/internal/provider/cluster/node-api.ts";
import { readInputs } from "@quorumkit/components/internal/provider/core/inputs.ts";
import { getNodeConfig } from "@quorumkit/components/internal/provider/node/inputs.ts";
import type { SshTarget } from "@quorumkit/components/internal/provider/unit/ssh.ts";
import { nodeUnitInputs } from "@quorumkit/components/internal/resources/host/inputs/nodes.ts";
import { sshInputs } from "@quorumkit/components/internal/resources/host/inputs/ssh.ts";
import { serviceUnitInputs } from "@quorumkit/components/internal/resources/host/inputs/units.ts";
import { findClusters, revealSecrets, selectCluster } from "../recover/stack-state.ts";

export interface DeployedHost {
  name: string;
  ssh: SshTarget;
  /** Its member or gateway. */
  node: ClusterNode | undefined;
  isMember: boolean;
  /** Its supporting services. */
  services: z.output<typeof serviceUnitInputs>[];
  isAway: boolean;
}

export interface DeployedHostCluster {
  cluster: string;
  joinToken: string;
  hosts: DeployedHost[];
}

const resourceSchema = z.object({
  type: z.string(),
  parent: z.string().optional(),
  delete: z.boolean().default(false),
  outputs: z.record(z.string(), z.unknown()).default({}),
});

const exportSchema = z.object({ deployment: z.object({ resources: z.array(resourceSchema) }) });

const preflightSchema = z.object({
  hosts: z.array(z.object({ ...sshInputs, name: z.string(), away: z.boolean().default(false) })),
});

/** @param exported the output of `pulumi stack export --show-secrets` */
export function findHostCluster(exported: unknown, name: string | undefined): DeployedHostCluster {
  const clusters = findClusters(exported).filter(({ platform }) => platform === "hosts");
  if (clusters.length === 0) throw new Error("the stack has no deployed cluster with target.kind: hosts.");
  const { cluster, joinToken, nodes: members } = selectCluster(clusters, name);

  const resources = exportSchema.parse(revealSecrets(exported)).deployment.resources.filter((each) => !each.delete);
  const preflight = resources.find(
    ({ type, outputs }) => type === "quorumkit:host:HostPreflight" && outputs["cluster"] === cluster,
  );
  if (preflight === undefined) throw new Error(`the state has no hosts of ${cluster}. Run \`pulumi up\` first.`);
  const listOutputs = (type: string, host: string) =>
    resources
      .filter((each) => each.parent === preflight.parent && each.type === type && each.outputs["host"] === host)
      .map(({ outputs }) => outputs);

  const hosts = preflightSchema.parse(preflight.outputs).hosts.map(({ name: hostName, away, ...ssh }): DeployedHost => {
    const [node] = listOutputs("quorumkit:host:NodeUnit", ssh.host).map(toClusterNode);
    const services = listOutputs("quorumkit:host:ServiceUnit", ssh.host);
    return {
      name: hostName,
      ssh,
      node,
      isMember: members.some(({ id }) => id === node?.id),
      services: services.map((outputs) => readInputs(serviceUnitInputs, outputs)),
      isAway: away,
    };
  });
  // Such a member may run although its unit is not recorded, and its host would be rebooted without the stop rule.
  const unrecorded = members.find(({ id }) => !hosts.some(({ node }) => node?.id === id));
  if (unrecorded !== undefined) {
    throw new Error(`the last update did not finish deploying ${unrecorded.id}. Run \`pulumi up\` first.`);
  }
  return { cluster, joinToken, hosts };
}

function toClusterNode(outputs: Record<string, unknown>): ClusterNode {
  const inputs = readInputs(nodeUnitInputs, outputs);
  const config = getNodeConfig(inputs);
  const ssh = { ...z.object(sshInputs).parse(inputs), node: getNodeBinary(inputs) };
  return { id: config.node.id, address: apiAddress(config), checksum: "", ssh };
}
