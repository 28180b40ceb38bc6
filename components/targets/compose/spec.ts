/** From the args of a ComposeCluster to a plan: all problems at once, warnings apart. Pure. */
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
import { apiEndpoint, portsMeet } from "../../plan/endpoints.ts";
import { sidecarProblems } from "../../plan/sidecar-problems.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import type { PlannedService } from "../../plan/service.ts";
import { dataDirectory } from "../../resources/containers.ts";
import { dockerChildNames } from "../../resources/docker/job.ts";
import { publishedPort } from "./node-service.ts";
import { pagesAddress, planServices, type Services } from "./services.ts";

/** Children whose arguments can be overridden; those named after a service are its container. */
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

/** A cluster on a Docker host, and how its resources are to differ from what the kit makes. */
export interface ComposeClusterArgs extends ClusterArgs {
  /** Changes of the arguments of children, by the name of the child; plain values, so that stack files can hold them. */
  overrides?: Partial<Record<ChildName, Override>>;
}

/** What a spec means for this target. */
export interface ComposePlan extends Services {
  spec: ClusterSpec;
}

/** Where the API of the node at a position is reached from the Docker host. */
export function publishedAddress(spec: ClusterSpec, node: PlannedNode, position: number): string {
  const scheme = apiEndpoint(node).purpose === "api-tls" ? "https" : "http";
  return `${scheme}://127.0.0.1:${publishedPort(spec, position)}`;
}

/** Checks args (names of the schema, every Output resolved) and plans everything that runs. */
export function planCompose(args: Readonly<Record<string, unknown>>): Validation<ComposePlan> {
  const { value: spec, errors, warnings: ofSpec } = readClusterArgs(args, "compose");
  if (spec === undefined) return { value: undefined, errors, warnings: ofSpec };
  const ofPaths = pathProblems(spec);
  const warnings = [...ofSpec, ...ofPaths.filter(({ severity }) => severity === "warning")];
  const dockerHost = dockerHostProblems("target.compose.docker_host", spec.target.compose.dockerHost);
  const problems = [
    ...errors,
    ...clusterProblems(spec),
    ...sidecarProblems(spec),
    ...dockerHost,
    ...ofPaths.filter(({ severity }) => severity === "error"),
    ...pageProblems(spec),
  ];
  if (problems.length > 0) return { value: undefined, errors: problems, warnings };
  const planned = planServices(spec);
  const further = [...configProblems(planned.plan), ...listPublishedTwice(planned.services.services)];
  if (further.length > 0) return { value: undefined, errors: further, warnings };
  return { value: { spec, ...planned }, errors: [], warnings };
}

/** Pages ask for nothing themselves, or don't speak TLS: the load balancer does both. */
function pageProblems(spec: ClusterSpec): Problem[] {
  const address = pagesAddress(spec);
  if (isLoopback(address)) return [];
  if (spec.loadBalancer.enabled) return pageUserProblems(spec);
  const path = "target.compose.pages_address";
  const want = "a loopback address where load_balancer.enabled is false";
  const message = `${path} must be ${want}, got ${show(address)}`;
  return [{ severity: "error", path, message, got: address, want, rule: "pages-need-the-load-balancer" }];
}

/** The load balancer asks for Grafana's account by basic auth, and finds it in a file that has comments. */
function pageUserProblems({ observability }: ClusterSpec): Problem[] {
  const got = observability.grafana.adminUser;
  if (!/^#|[:\p{Cc}]/u.test(got)) return [];
  const path = "observability.grafana.admin_user";
  const want = "a name without a colon, a line break or a leading #, for example admin";
  const message = `${path} opens the pages through the load balancer, which can't ask for ${show(got)}`;
  return [{ severity: "error", path, message, got, want, rule: "pages-need-a-plain-user" }];
}

/** In a container only its volume lasts, and the rest is read-only. */
function pathProblems(spec: ClusterSpec): Problem[] {
  return listPaths(clusterSpecSchema, spec, "writes").flatMap(({ option: path, path: got }): Problem[] => {
    if (got.startsWith(`${dataDirectory}/`)) return [];
    const want = `a path below ${dataDirectory}, where a container has its volume, or no value`;
    const message = `${path} must be ${want}, got ${show(got)}`;
    // Nodes run without what recovery needs.
    const severity = path === "recovery.dir" ? "warning" : "error";
    return [{ severity, path, message, got, want, rule: "compose-writes-to-its-volume" }];
  });
}

/** A problem for each port of the host that two services want. */
export function listPublishedTwice(services: readonly PlannedService[]): Problem[] {
  const all = services.flatMap(({ name: service, ports }) =>
    ports.flatMap(({ publish }) => (publish === undefined ? [] : [{ service, host: publish.address, ...publish }])),
  );
  return all.flatMap((later, index): Problem[] => {
    const earlier = all.slice(0, index).find((other) => portsMeet(other, later));
    if (earlier === undefined) return [];
    const { option, service, port } = later;
    const message = `${option} gives ${service} port ${port} of the host, which ${earlier.option} gives to ${earlier.service}`;
    const want = `another port than the ${port} of ${earlier.option}`;
    return [{ severity: "error", path: option, message, got: port, want, rule: "published-ports-differ" }];
  });
}
