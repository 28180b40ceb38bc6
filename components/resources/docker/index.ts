/**
 * Creates Docker containers from service plans:
 *
 * ```typescript
 * const host = createHost({ component, name, overrides, placement, plan, dockerHost, option: "target.compose.docker_host" });
 * const network = createNetwork({ component, name, overrides, placement, host, plan });
 * const cluster = { component, name, overrides, host, network, cluster: spec.name, placement, startTimeout };
 * const { nodes } = createNodes({ ...cluster, nodes: [...], joinToken });
 * const { ready } = createService({ ...cluster, shape: getServiceShape(planned), service, dependsOn: nodes.map((node) => node.ready) });
 * ```
 */
export { createHost, createNetwork, getDockerName, getImageId, checkHost } from "./host.ts";
export {
  type ClusterContext,
  type DockerChildName,
  type Host,
  type ProvidedContents,
  type ServiceShape,
  getServiceShape,
} from "./context.ts";
export { createNodes, type NodeArgs, type NodesChildren } from "./nodes.ts";
export { createService, type ServiceChildren } from "./service.ts";
