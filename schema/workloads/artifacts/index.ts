import { defaultReplicationFactor } from "../../redundancy.ts";
import type { TypedWorkload } from "../definition.ts";
import { data } from "./data.ts";
import { artifactMetrics } from "./metrics.ts";
import { artifacts } from "./options.ts";
import { optionUse } from "./option-use.ts";
import { storesAllData } from "./placement.ts";
import { registry } from "./registry.ts";
import { routes } from "./routes.ts";
import { clusterRules, rules } from "./rules.ts";
import { system } from "./system.ts";
import { listEgressUrls } from "./upstreams.ts";

const shape = { name: "artifacts", system, options: artifacts, metrics: artifactMetrics } as const;

/** The `artifacts` workload: an artifact store and OCI registry. */
export const artifactsWorkload: TypedWorkload<typeof shape> = {
  ...shape,
  data,
  registry,
  routes,
  permissions: { "artifacts:pull": "data:read", "artifacts:push": "data:write", "artifacts:delete": "data:write" },
  bucket: ({ artifacts: { storage }, restore }) =>
    storage.backend === "s3" || (restore !== undefined && storage.s3.bucket !== undefined) ? storage.s3 : undefined,
  egress: ({ artifacts: { upstreams = [] } }) => upstreams.flatMap(listEgressUrls),
  usesAwsRole: ({ artifacts: { upstreams = [] } }) => upstreams.some(({ ecrRegion }) => ecrRegion !== undefined),
  rules,
  optionUse,
  clusterRules,
  regionOptions: ["artifacts.placement.specificRegions", "artifacts.placement.onPremisesRegions"],
  storesAllData,
  implicitValues: {
    "artifacts.replicationFactor": ({ members }) => Math.min(defaultReplicationFactor, members),
    "artifacts.storage.directory": ({ dataDir }) => `${dataDir}/artifacts`,
  },
  clusterDefaults: ({ regions }) => {
    const onPremisesRegions = regions.list.flatMap(({ name, provider }) => (provider === "on_premises" ? [name] : []));
    return onPremisesRegions.length === 0 ? {} : { artifacts: { placement: { onPremisesRegions } } };
  },
};
