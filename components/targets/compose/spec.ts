/** Validates and plans the args of a ComposeCluster. Reports all errors at once, and warnings separately. Pure. */
import { alertInputOf } from "@quorumkit/alerts";
import { customRuleProblems } from "@quorumkit/alerts/internal/alert-rules.ts";
import {
  type ClusterSpec,
  clusterSpecSchema,
  isLoopback,
  listPaths,
  type Problem,
  readClusterArgs,
  show,
  type Validation,
} from "@quorumkit/schema";
import type { ClusterArgs } from "../../generated/args.ts";
import type { Override } from "../../plan/args/overrides.ts";
import { clusterProblems, configProblems } from "../../plan/clustered.ts";
import { dockerHostProblems } from "../../plan/docker-host.ts";
import { apiEndpoint, portsConflict } from "../../plan/endpoints.ts";
import { mustBe } from "../../plan/invalid-option.ts";
import { onDataVolume, withUsableDirectories } from "../../plan/optional-directories.ts";
import { sidecarProblems } from "../../plan/sidecar-problems.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import type { PlannedService } from "../../plan/service.ts";
import { dataDirectory } from "../../resources/containers.ts";
import { dockerChildNames } from "../../resources/docker/context.ts";
import { publishedPort } from "./node-service.ts";
import { getWebUiAddress, planServices, type Services } from "./services.ts";

/** Children whose args can be overridden. A service name refers to that service's container. */
export const childNames = [
  ...dockerChildNames,
  "token",
  "admin-token",
  "certificates",
  "members",
  "password",
  "backup-password",
] as const;

/** The name of a child. */
export type ChildName = (typeof childNames)[number];

/** The spec of a cluster on a Docker host, and overrides for its resources. */
export interface ComposeClusterArgs extends ClusterArgs {
  /** Overrides for the arguments of child resources, by child name. In a stack file, use `quorumkit:overrides`. */
  overrides?: Partial<Record<ChildName, Override>>;
}

export interface ComposePlan extends Services {
  spec: ClusterSpec;
}

/** Returns the API address, from the Docker host, of the node at a position. */
export function publishedAddress(spec: ClusterSpec, node: PlannedNode, position: number): string {
  const scheme = apiEndpoint(node).purpose === "api-tls" ? "https" : "http";
  return `${scheme}://127.0.0.1:${publishedPort(spec, position)}`;
}

/** Validates the args (camelCase, all Outputs resolved) and plans all services. */
export function planCompose(args: Readonly<Record<string, unknown>>): Validation<ComposePlan> {
  const read = withUsableDirectories(readClusterArgs(args, "compose"), onDataVolume);
  const { value: spec, errors, warnings: specWarnings } = read;
  if (spec === undefined) return { value: undefined, errors, warnings: specWarnings };
  const pathIssues = pathProblems(spec);
  const warnings = [...specWarnings, ...pathIssues.filter(({ severity }) => severity === "warning")];
  const dockerHost = dockerHostProblems("target.compose.docker_host", spec.target.compose.dockerHost);
  const problems = [
    ...errors,
    ...clusterProblems(spec),
    ...sidecarProblems(spec),
    ...dockerHost,
    ...pathIssues.filter(({ severity }) => severity === "error"),
    ...webUiProblems(spec),
    ...customRuleProblems(alertInputOf(spec)),
  ];
  if (problems.length > 0) return { value: undefined, errors: problems, warnings };
  const planned = planServices(spec);
  const further = [...configProblems(planned.plan), ...findPortConflicts(planned.services.services)];
  if (further.length > 0) return { value: undefined, errors: further, warnings };
  return { value: { spec, ...planned }, errors: [], warnings };
}

/** The UIs lack authentication or TLS, so the load balancer provides both. */
function webUiProblems(spec: ClusterSpec): Problem[] {
  const address = getWebUiAddress(spec);
  if (isLoopback(address)) return [];
  if (spec.loadBalancer.enabled) return webUiUserProblems(spec);
  const want = "a loopback address if load_balancer.enabled is false";
  return [mustBe("pages-need-the-load-balancer", "target.compose.pages_address", address, want)];
}

/** The load balancer uses Grafana's account for basic auth, and reads it from a file that allows comments. */
function webUiUserProblems({ observability }: ClusterSpec): Problem[] {
  const got = observability.grafana.adminUser;
  if (!/^#|[:\p{Cc}]/u.test(got)) return [];
  const path = "observability.grafana.admin_user";
  const want = "a name without a colon, a line break or a leading #, for example admin";
  const message = `${path} is the basic auth user for the web UIs behind the load balancer, and ${show(got)} is not valid there`;
  return [{ severity: "error", path, message, got, want, rule: "pages-need-a-plain-user" }];
}

/** In a container, only the volume is persistent, and the rest is read-only. */
function pathProblems(spec: ClusterSpec): Problem[] {
  return listPaths(clusterSpecSchema, spec, "writes").flatMap(({ option: path, path: got }): Problem[] => {
    if (got.startsWith(`${dataDirectory}/`)) return [];
    const want = `a path under ${dataDirectory} (the container's volume), or no value`;
    // Nodes still run without the recovery data.
    const severity = path === "recovery.dir" ? "warning" : "error";
    return [{ ...mustBe("compose-writes-to-its-volume", path, got, want), severity }];
  });
}

/** Returns a problem for each host port that two services publish. */
export function findPortConflicts(services: readonly PlannedService[]): Problem[] {
  const all = services.flatMap(({ name: service, ports }) =>
    ports.flatMap(({ publish }) => (publish === undefined ? [] : [{ service, host: publish.address, ...publish }])),
  );
  return all.flatMap((later, index): Problem[] => {
    const earlier = all.slice(0, index).find((other) => portsConflict(other, later));
    if (earlier === undefined) return [];
    const { option, service, port } = later;
    const message = `${option} publishes ${service} on host port ${port}, which ${earlier.option} already uses for ${earlier.service}`;
    const want = `a port that differs from ${earlier.option} (${port})`;
    return [{ severity: "error", path: option, message, got: port, want, rule: "published-ports-differ" }];
  });
}
