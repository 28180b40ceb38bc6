/** The load balancers of a cluster. Pure. */
import type { types } from "@pulumi/kubernetes";
import type { ClusterSpec } from "@quorumkit/schema";
import { nginxExporterImage } from "@quorumkit/schema/internal/concerns/default-images.ts";
import { planNginxExporter, stubStatusUrl } from "../../../services/exporters.ts";
import { planLoadBalancer, toBalancedNode } from "../../../services/load-balancer/load-balancer.ts";
import type { PlannedService } from "../../../plan/service.ts";
import { metricsPorts } from "../../../services/prometheus/service.ts";
import { getEnabledServices } from "../../../services/monitoring.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { objectName, selectorLabels } from "../../../plan/kubernetes-names.ts";
import { nodeFqdn } from "../placement.ts";
import { planObject } from "../common.ts";
import { nlbDrainSeconds, statusPort, usesNlb } from "./nlb.ts";
import { planWorkload } from "./workload.ts";

/** nginx's status endpoint, which only the exporter in the same pod may read. */
const status = { address: "127.0.0.1", port: statusPort, networks: ["127.0.0.0/8"] };

/** How long a stopping load balancer keeps accepting connections, because clients may still be routed to it. */
const drainSeconds = 5;

/** How long an NLB may take to route to a new pod. */
const nlbRegistrationSeconds = 300;

/** Returns the exposed ports of a load balancer pod, by name. */
export function balancerPorts(spec: ClusterSpec): Record<string, number> {
  const { loadBalancer } = spec;
  return {
    http: loadBalancer.httpPort,
    ...(loadBalancer.tls.enabled ? { https: loadBalancer.httpsPort } : {}),
    metrics: metricsPorts.loadBalancer,
    ...(getEnabledServices(spec).nginxExporter === true ? { nginx: metricsPorts.nginx } : {}),
  };
}

/**
 * Returns all ports in the pod's shared network: first the fixed ones, labelled with a phrase for error messages (`the
 * nginx status endpoint`), then the configurable ones, labelled with their option.
 */
export function balancerListeners(spec: ClusterSpec): { option: string; port: number }[] {
  const { http = 0, https, metrics = 0, nginx } = balancerPorts(spec);
  return [
    { option: "the nginx status endpoint", port: status.port },
    { option: "the load balancer's metrics endpoint", port: metrics },
    ...(nginx === undefined ? [] : [{ option: "the nginx exporter", port: nginx }]),
    { option: "load_balancer.http_port", port: http },
    ...(https === undefined ? [] : [{ option: "load_balancer.https_port", port: https }]),
  ];
}

/** Returns nothing if load_balancer.enabled is false. */
export function planBalancers(layout: Layout): PlannedObject[] {
  const { spec } = layout;
  if (!spec.loadBalancer.enabled) return [];
  const component = "load-balancer";
  const [balancer, ...sidecars] = withNginxExporter(spec, balancerService(layout));
  const budget = {
    maxUnavailable: 1,
    // An unready pod serves no traffic and must not block a node drain.
    unhealthyPodEvictionPolicy: "AlwaysAllow",
    selector: { matchLabels: selectorLabels(spec, component) },
  } satisfies types.input.policy.v1.PodDisruptionBudgetSpec;
  const head = { name: objectName(spec, component), component } as const;
  const { balancers: replicas } = spec.target.kubernetes;
  // Each pod in turn waits for its readiness gate, which can exceed Pulumi's default of ten minutes.
  const annotations = { "pulumi.com/timeoutSeconds": String((replicas + 1) * nlbRegistrationSeconds) };
  return [
    ...planWorkload(layout, balancer, {
      replicas,
      sidecars,
      ...(usesNlb(spec) ? { drainSeconds: nlbDrainSeconds, annotations } : { drainSeconds }),
      // This Service is for metrics scraping. Clients use a separate one.
      headless: true,
      ports: { metrics: metricsPorts.loadBalancer, nginx: metricsPorts.nginx },
    }),
    planObject(layout, { ...head, key: "load-balancer-budget", kind: "PodDisruptionBudget" }, { spec: budget }),
  ];
}

function balancerService({ spec, plan }: Layout): PlannedService {
  const balanced = plan.nodes.map((node) => toBalancedNode(spec, node, nodeFqdn(spec, node.id)));
  // An NLB's health checks connect to the status port.
  const address = usesNlb(spec) ? "0.0.0.0" : status.address;
  const service = planLoadBalancer(spec, balanced, { status: { ...status, address }, watches: true });
  return {
    ...service,
    ports: service.ports.filter(({ name }) => name !== "status"),
    healthCheck: { ...service.healthCheck, port: "http" },
  };
}

/** A pod is not ready while a sidecar's image cannot be pulled. So there is a sidecar only if the spec chooses its image. */
function withNginxExporter(spec: ClusterSpec, balancer: PlannedService): [PlannedService, ...PlannedService[]] {
  if (getEnabledServices(spec).nginxExporter !== true) return [balancer];
  const url = `http://${status.address}:${status.port}/stub_status`;
  const port = { name: "nginx", port: metricsPorts.nginx };
  const exporter = planNginxExporter(spec);
  if (exporter.image.name === nginxExporterImage) {
    const environment = { NGINX_STATUS_URL: { text: url }, NGINX_METRICS_PORT: { text: String(port.port) } };
    return [{ ...balancer, environment, ports: [...balancer.ports, port] }];
  }
  const command = exporter.command.map((argument) => argument.replace(stubStatusUrl, url));
  return [balancer, { ...exporter, command, ports: [port] }];
}
