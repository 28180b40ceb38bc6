/** Component outputs with which a Kubernetes cluster pulls images from the workload's OCI registry. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { getWorkload, type RegistrySpec } from "@quorumkit/schema/internal/workloads.ts";
import {
  formatDockerConfig,
  getRegistryHost,
  listPullKeys,
  locateRegistry,
  planContainerdFiles,
} from "../plan/registry.ts";

/** `ClusterComponent` documents them. */
export interface RegistryOutputs {
  registryHost: pulumi.Output<string | undefined>;
  containerdFiles: pulumi.Output<Record<string, string> | undefined>;
  pullSecrets: pulumi.Output<Record<string, string> | undefined>;
}

/** The other outputs of the component. */
interface Sources {
  address: pulumi.Output<string>;
  apiKeys: pulumi.Output<Record<string, string>>;
  caCertificate: pulumi.Output<string | undefined>;
}

/** If the workload has no registry, the outputs depend only on the plan, so that previews do not list them as unknown. */
export function registryOutputs<Plan extends { spec: ClusterSpec }>(
  component: pulumi.ComponentResource,
  plan: pulumi.Output<Plan>,
  { address, apiKeys, caCertificate }: Sources,
): RegistryOutputs {
  const url = plan.apply(({ spec }) => {
    const { registry } = getWorkload(spec.system);
    return pulumi.output(registry && address.apply((known) => resolveUrl(component, spec, registry, known)));
  });
  return {
    registryHost: url.apply((known) => (known === undefined ? undefined : getRegistryHost(known))),
    containerdFiles: url.apply((known) => {
      if (known === undefined) return pulumi.output(undefined);
      const mirrored = plan.apply(({ spec }) => getWorkload(spec.system).registry?.listMirrored(spec) ?? []);
      return pulumi.all([caCertificate, mirrored]).apply(([ca, names]) => planContainerdFiles(known, ca, names));
    }),
    pullSecrets: plan.apply(({ spec }) => createPullSecrets(spec, url, apiKeys)),
  };
}

/** Warns only if the spec has a pull key, because many clusters never serve images to Kubernetes. */
function resolveUrl(
  component: pulumi.ComponentResource,
  spec: ClusterSpec,
  registry: RegistrySpec,
  address: string,
): string | undefined {
  const { url, problem } = locateRegistry(spec, registry, address);
  if (listPullKeys(spec, registry).length === 0) return url;
  if (problem !== undefined) void pulumi.log.warn(`Kubernetes cannot pull images: ${problem}.`, component);
  if (!spec.security.rbac.enabled) {
    const message = "The output pullSecrets is omitted: without security.rbac.enabled, every key can push and delete.";
    void pulumi.log.warn(message, component);
  }
  return url;
}

function createPullSecrets(
  spec: ClusterSpec,
  url: pulumi.Output<string | undefined>,
  generated: Sources["apiKeys"],
): RegistryOutputs["pullSecrets"] {
  const { registry } = getWorkload(spec.system);
  const keys = registry !== undefined && spec.security.rbac.enabled ? listPullKeys(spec, registry) : [];
  if (keys.length === 0) return pulumi.output(undefined);
  return url.apply((known) => {
    if (known === undefined) return pulumi.output(undefined);
    const secrets = generated.apply((passwords) =>
      keys.flatMap(({ name, key }): [string, string][] => {
        // An entry with only a key_hash has no password.
        const password = key ?? (Object.hasOwn(passwords, name) ? passwords[name] : undefined);
        return password === undefined ? [] : [[name, formatDockerConfig(known, password)]];
      }),
    );
    return pulumi.secret(secrets.apply((entries) => Object.fromEntries(entries)));
  });
}
