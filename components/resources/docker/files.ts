/** A service's files on this host, and its volumes. */
import { basename } from "node:path";
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { checksumOf } from "@quorumkit/schema";
import type { PlannedService, ServiceFile } from "../../plan/service.ts";
import { override } from "../children.ts";
import { getCopiesDirectory } from "../containers.ts";
import { ServiceFiles, type ServiceFilesArgs } from "../host/docker.ts";
import { getDockerName, isCopied } from "./host.ts";
import type { ClusterContext, ProvidedContents, ServiceShape } from "./context.ts";

/** Returns the host directory that is mounted into a service at `path`. */
export function hostDirectory({ placement }: Pick<ClusterContext, "placement">, service: string, path: string) {
  return pulumi.interpolate`${placement.directory}/${service}/${path.replaceAll(/[^A-Za-z0-9._-]+/g, "-").replace(/^-/, "")}`;
}

/** Maps the name of each copy to its source path. Returns undefined if no files are copied. */
export function getCopiedFiles({ hostPaths }: Pick<PlannedService, "hostPaths">): Record<string, string> | undefined {
  const copied = hostPaths.filter(isCopied).map(({ host }) => [copyName(host), host] as const);
  return copied.length === 0 ? undefined : Object.fromEntries(copied);
}

/** The hash distinguishes files of the same name in different directories. */
function copyName(path: string): string {
  return `${checksumOf(path).slice(0, 8)}-${basename(path).replaceAll(/[^\w.-]/g, "-")}`;
}

/** Returns a service's bind mounts of host paths. Copies are stored next to `directory`. */
export function hostMounts({ hostPaths }: Pick<PlannedService, "hostPaths">, directory: string) {
  return hostPaths.map((mounted) => ({
    type: "bind",
    source: isCopied(mounted) ? `${getCopiesDirectory(directory)}/${copyName(mounted.host)}` : mounted.host,
    target: mounted.path,
    readOnly: true,
  }));
}

/** Creates the files that service `name` mounts at `path`. The copies are stored next to its first directory. */
export function createFiles(
  context: ClusterContext,
  name: string,
  path: string,
  service: pulumi.Output<PlannedService>,
  provided: ProvidedContents,
): ServiceFiles {
  const planned = service.apply(({ files }) => {
    const found = files.find(({ directory }) => directory === path);
    if (found === undefined) throw new Error(`service ${name} has no files in ${path}`);
    return found;
  });
  const args: ServiceFilesArgs = {
    directory: hostDirectory(context, name, path),
    files: planned.apply(({ files }) => getPlainContents(files)),
    secretFiles: pulumi.secret(
      pulumi
        .all([planned, pulumi.output(provided)])
        .apply(([{ files }, known]) => getSecretContents(name, files, known)),
    ),
    copies: service.apply((each) => (each.files[0]?.directory === path ? getCopiedFiles(each) : undefined)),
    ...ownerArgs(service),
    container: getDockerName(context.placement, name),
    dockerHost: context.host.dockerHost,
    reload: planned.apply(({ reload }) => reload),
  };
  const owned = ["directory", "files", "secretFiles", "container", "dockerHost"] as const;
  const suffix = path.split("/").filter(Boolean).join("-");
  const options = { parent: context.component, dependsOn: [context.host.check, ...(context.checks ?? [])] };
  return new ServiceFiles(`${context.name}-${name}-files-${suffix}`, override(context, "files", args, owned), options);
}

/** Only root can change a file's owner to the service's user. */
export function ownerArgs(service: pulumi.Output<PlannedService>) {
  return process.getuid?.() === 0 ? { owner: service.apply(({ user }) => user) } : {};
}

function getPlainContents(files: readonly ServiceFile[]): Record<string, string> {
  return Object.fromEntries(
    files.flatMap(({ name, content }) =>
      "text" in content && content.secret !== true ? [[name, content.text] as const] : [],
    ),
  );
}

/** Returns the secret contents by name, or undefined if there are none. */
function getSecretContents(
  service: string,
  files: readonly ServiceFile[],
  provided: Readonly<Record<string, string>>,
): Record<string, string> | undefined {
  const secret = files.filter(({ content }) => !("text" in content) || content.secret === true);
  return secret.length === 0 ? undefined : resolveContents(service, secret, provided);
}

/** Returns the file contents by name. Throws if a `from` value is not provided. */
export function resolveContents(
  service: string,
  files: readonly ServiceFile[],
  provided: Readonly<Record<string, string>>,
): Record<string, string> {
  return Object.fromEntries(
    files.map(({ name, content }) => {
      if ("text" in content) return [name, content.text];
      if (!(content.from in provided)) {
        throw new Error(`file ${name} of service ${service} refers to a value that no resource provides`);
      }
      // Undefined only with test mocks that generate no values.
      return [name, provided[content.from] as string];
    }),
  );
}

/**
 * Creates volumes. They have no labels or other changing args, because a change would replace the volume and lose its data.
 * A retained volume outlives its resource and is found again by name.
 */
export function createVolumes(context: ClusterContext, { volumes }: ServiceShape): docker.Volume[] {
  return volumes.map(
    (volume) =>
      new docker.Volume(
        `${context.name}-${volume.name}`,
        override(context, "volume", { name: getDockerName(context.placement, volume.name) }, ["name"]),
        {
          parent: context.component,
          provider: context.host.provider,
          dependsOn: [context.host.check, ...(context.checks ?? [])],
          // An explicit false would override the option that the component passes down.
          ...(volume.keep && { retainOnDelete: true }),
          deleteBeforeReplace: !volume.keep,
        },
      ),
  );
}

/**
 * Returns the resources whose replacement also replaces the container. The network and non-retained volumes cannot be
 * deleted while the container exists, and Pulumi does not infer that it must be deleted first.
 */
export function getReplaceTriggers(
  { network }: Pick<ClusterContext, "network">,
  { volumes: planned }: ServiceShape,
  volumes: readonly docker.Volume[],
): pulumi.Resource[] {
  return [network, ...volumes.filter((_, index) => planned[index]?.keep === false)];
}
