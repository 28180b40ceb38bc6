/** The Docker host of a cluster. */
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { dockerName } from "../../plan/docker-host.ts";
import type { PlannedService, ServicePlan } from "../../plan/service.ts";
import { override, type Parent } from "../children.ts";
import type { PlacementOutputs } from "../host/cluster.ts";
import { DockerHost, type DockerHostArgs } from "../host/docker.ts";
import { knownOrUndefined } from "../outputs.ts";
import type { DockerChildName, Host } from "./context.ts";

/** Files that the spec refers to are copied. All other host paths are mounted at a different path. */
export function isCopied({ host, path }: PlannedService["hostPaths"][number]): boolean {
  return host === path;
}

/** Returns the name of a container or network, or a volume name prefix. */
export function getDockerName({ origin }: Pick<PlacementOutputs, "origin">, service: pulumi.Input<string>) {
  return pulumi.all([origin, service]).apply((names) => dockerName(...names));
}

export interface HostContext extends Parent<DockerChildName> {
  placement: PlacementOutputs;
  /** All services that will run on the host. */
  plan: pulumi.Output<ServicePlan>;
  /** As in DOCKER_HOST. It must be the local daemon, because containers read local files. */
  dockerHost: pulumi.Input<string>;
  /** The option (snake_case) that sets it, for error messages: `target.compose.docker_host`. */
  option: string;
}

/**
 * Runs preflight checks on the host, also in previews, and pulls the images. Creates nothing else. Every resource on the
 * host must be given the result.
 */
export function createHost(context: HostContext): Host {
  const { plan, placement, dockerHost, option } = context;
  const named = pulumi.all([plan, placement.origin]);
  const args: DockerHostArgs = {
    dockerHost,
    option,
    stack: placement.origin,
    cluster: plan.apply(({ cluster }) => cluster),
    subnet: plan.apply(({ subnet }) => subnet),
    images: plan.apply(({ services }) => {
      const options = new Map(services.map(({ image }) => [image.name, image.option]));
      return [...options].map(([image, setBy]) => ({ name: image, option: setBy }));
    }),
    ports: named.apply(([{ services }, stack]) =>
      services.flatMap((service) =>
        service.ports.flatMap(({ publish }) =>
          publish === undefined ? [] : [{ ...publish, container: dockerName(stack, service.name) }],
        ),
      ),
    ),
    containers: named.apply(([{ services }, stack]) =>
      services.map((service) => ({ name: dockerName(stack, service.name) })),
    ),
    hostPaths: named.apply(([{ services }, stack]) =>
      services.flatMap((service) =>
        [
          ...service.hostPaths.map((each) => ({ path: each.host, ...(isCopied(each) ? { copied: true } : {}) })),
          ...(service.writtenPaths ?? []).map((path) => ({ path })),
        ].map((each) => ({ ...each, container: dockerName(stack, service.name) })),
      ),
    ),
  };
  return checkHost(context, args);
}

/** Checks a host. Uses the Docker provider that was passed to the component, or else creates one. */
export function checkHost(parent: Parent<"host">, args: DockerHostArgs): Host {
  const { name, component } = parent;
  const { dockerHost } = args;
  const given = component.getProvider("docker:index/container:Container") as docker.Provider | undefined;
  // A preview reports a provider's unset inputs as unknown.
  const provided =
    given === undefined
      ? {}
      : { provider: { host: knownOrUndefined(given.host) }, providerContext: knownOrUndefined(given.context) };
  const check = new DockerHost(
    `${name}-host`,
    override(parent, "host", { ...args, ...provided }, ["dockerHost", "stack", "ports", "containers", "loneNode"]),
    // Containers get their image ids from this resource, so deleting it first would delete all of them.
    { parent: component, deleteBeforeReplace: false },
  );
  // The plugin contacts the daemon when it is configured, and its errors are less helpful than the check's.
  const provider =
    given ?? new docker.Provider(`${name}-docker`, { host: dockerHost }, { parent: component, dependsOn: [check] });
  return { check, provider, dockerHost };
}

/** Returns an image's current id. The image resource keeps the id from its last update, even after a rebuild. */
export function getImageId({ check }: Pick<Host, "check">, image: docker.RemoteImage): pulumi.Output<string> {
  return pulumi.all([check.imageIds, image.name]).apply(([ids, name]) => pulumi.output(ids?.[name] ?? image.imageId));
}

export interface NetworkContext extends Parent<DockerChildName> {
  placement: PlacementOutputs;
  host: Host;
  checks?: readonly pulumi.Resource[];
  plan: pulumi.Output<Pick<ServicePlan, "cluster" | "subnet">>;
}

/** Creates the network `<stack>-<cluster>`, on which services reach each other by name. */
export function createNetwork(context: NetworkContext): docker.Network {
  const { name, component, host, plan, placement } = context;
  const named = pulumi.all([plan, placement.origin]);
  const args: docker.NetworkArgs = {
    name: named.apply(([{ cluster }, stack]) => dockerName(stack, cluster)),
    driver: "bridge",
    ipamConfigs: plan.apply(({ subnet }) => (subnet === undefined ? undefined : [{ subnet }])) as pulumi.Output<
      { subnet: string }[]
    >,
    labels: named.apply(([{ cluster }, stack]) => [
      { label: "quorumkit.cluster", value: cluster },
      { label: "quorumkit.stack", value: stack },
    ]),
  };
  return new docker.Network(`${name}-network`, override(context, "network", args, ["name"]), {
    parent: component,
    provider: host.provider,
    // Docker would create a second network of the same name for a second state.
    dependsOn: [host.check, ...(context.checks ?? [])],
    deleteBeforeReplace: true,
  });
}
