/** The Docker host of a cluster. */
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { dockerName } from "../../plan/docker-host.ts";
import type { PlannedService, ServicePlan } from "../../plan/service.ts";
import { override, type Parent } from "../children.ts";
import type { Place } from "../host/cluster.ts";
import { DockerHost, type DockerHostArgs } from "../host/docker.ts";
import type { DockerChildName, Host } from "./job.ts";

/** Whether a service gets a copy: of a file that the spec names. Whatever else it sees of its host, it sees elsewhere. */
export function isCopied({ host, path }: PlannedService["hostPaths"][number]): boolean {
  return host === path;
}

/** Name of a container or network, and the beginning of the names of volumes. */
export function dockerNameOf({ origin }: Pick<Place, "origin">, service: pulumi.Input<string>) {
  return pulumi.all([origin, service]).apply((names) => dockerName(...names));
}

/** What a host is looked at for. */
export interface HostJob extends Parent<DockerChildName> {
  place: Place;
  /** Everything that is going to run there. */
  plan: pulumi.Output<ServicePlan>;
  /** As in DOCKER_HOST; the engine has to be that of this machine, whose files containers read. */
  dockerHost: pulumi.Input<string>;
  /** The option that sets it, as in files, for errors: `target.compose.docker_host`. */
  option: string;
}

/**
 * Looks at the host, in previews too, for all that is known to go wrong, and pulls the images. Makes nothing; what is made
 * there has to be given the host.
 */
export function createHost(job: HostJob): Host {
  const { plan, place, dockerHost, option } = job;
  const named = pulumi.all([plan, place.origin]);
  const args: DockerHostArgs = {
    dockerHost,
    option,
    stack: place.origin,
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
  return lookAtHost(job, args);
}

/** Looks at a host, with the provider that the program gave to the component or one of the kit. */
export function lookAtHost(parent: Parent<"host">, args: DockerHostArgs): Host {
  const { name, component } = parent;
  const { dockerHost } = args;
  const given = component.getProvider("docker:index/container:Container") as docker.Provider | undefined;
  const provided =
    given === undefined ? {} : { provider: { host: saidOf(given.host) }, providerContext: saidOf(given.context) };
  const check = new DockerHost(
    `${name}-host`,
    override(parent, "host", { ...args, ...provided }, ["dockerHost", "stack", "ports", "containers", "loneNode"]),
    // Containers have their images from it: deleted first, it would take all of them along.
    { parent: component, deleteBeforeReplace: false },
  );
  // The plugin asks the engine when it is configured, and says less than the check does.
  const provider =
    given ?? new docker.Provider(`${name}-docker`, { host: dockerHost }, { parent: component, dependsOn: [check] });
  return { check, provider, dockerHost };
}

/** What a provider was given; undefined for what it wasn't, which a preview calls unknown. */
function saidOf(value: pulumi.Output<string | undefined>): pulumi.Output<string | undefined> {
  const { isKnown } = value as pulumi.Output<string | undefined> & { isKnown: Promise<boolean> };
  return pulumi.output(isKnown.then((known) => (known ? value : undefined)));
}

/** The id of an image now. The resource itself has that of its last update, also when the image was built anew since. */
export function imageIdOf({ check }: Pick<Host, "check">, image: docker.RemoteImage): pulumi.Output<string> {
  return pulumi.all([check.imageIds, image.name]).apply(([ids, name]) => pulumi.output(ids?.[name] ?? image.imageId));
}

/** What a network is made from. */
export interface NetworkJob extends Parent<DockerChildName> {
  place: Place;
  host: Host;
  plan: pulumi.Output<Pick<ServicePlan, "cluster" | "subnet">>;
}

/** Makes the network `<stack>-<cluster>`, on which services reach each other by their names. */
export function createNetwork(job: NetworkJob): docker.Network {
  const { name, component, host, plan, place } = job;
  const named = pulumi.all([plan, place.origin]);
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
  return new docker.Network(`${name}-network`, override(job, "network", args, ["name"]), {
    parent: component,
    provider: host.provider,
    dependsOn: [host.check],
    deleteBeforeReplace: true,
  });
}
