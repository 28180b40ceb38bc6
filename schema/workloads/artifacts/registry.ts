import type { RegistrySpec } from "../definition.ts";

/** What the components need to know to configure a Kubernetes cluster that pulls from the registry. */
export const registry: RegistrySpec = {
  pullPermission: "artifacts:pull",
  urlOption: "artifacts.external_url",
  getUrl: ({ artifacts }) => artifacts.externalUrl,
  listMirrored: ({ artifacts: { upstreams = [] } }) => upstreams.map((upstream) => upstream.registry),
};
