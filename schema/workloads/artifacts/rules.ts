/** Validation rules for the `artifacts` workload. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { parseSize } from "../../kit/size.ts";
import { countAllowedCopies } from "../../rules/member-counts.ts";
import { threeRegions } from "../../rules/region-examples.ts";
import { checkEach, checkUnique, type Rule, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";
import { patternRule } from "./patterns.ts";
import { hasKeepOption } from "./tag-options.ts";
import { getCachePrefix, getUpstreamUrl } from "./upstreams.ts";

const exampleTags = { repositories: ["*"], tags: ["pr-*"] };
const placementOptions = ["sensitiveData", "publicData", "cachedData", "complianceData"] as const;

/** `nearest_cluster` is always true, because a region reads only its own copies. */
function isRestricted(placement: string): boolean {
  return placement !== "anywhere" && placement !== "nearest_cluster";
}

export const rules: readonly Rule<SharedConfig>[] = [
  {
    id: "artifact-bucket-is-named",
    severity: "error",
    description: "The s3 backend requires a bucket.",
    reads: ["artifacts.storage"],
    check: ({ artifacts: { storage } }) =>
      violationIf(storage.backend === "s3" && storage.s3.bucket === undefined, {
        path: "artifacts.storage.s3.bucket",
        message: "the s3 backend requires a bucket name",
        want: "a bucket, or artifacts.storage.backend: filesystem",
      }),
    counterexample: { artifacts: { storage: { backend: "s3" } } },
  },
  {
    id: "artifact-access-key-is-whole",
    severity: "error",
    description: "access_key_id and secret_access_key of the artifact storage must be set together.",
    reads: ["artifacts.storage.s3"],
    check: ({ artifacts: { storage } }) =>
      violationIf((storage.s3.accessKeyId === undefined) !== (storage.s3.secretAccessKey === undefined), {
        path: `artifacts.storage.s3.${storage.s3.accessKeyId === undefined ? "accessKeyId" : "secretAccessKey"}`,
        message: "access_key_id and secret_access_key must be set together",
        want: "both or neither",
      }),
    counterexample: { artifacts: { storage: { s3: { access_key_id: "AKIAEXAMPLE" } } } },
  },
  {
    id: "specific-regions-are-named",
    severity: "error",
    description: "The placement specific_region requires at least one region in specific_regions.",
    reads: ["artifacts.placement"],
    check: ({ artifacts: { placement } }) => {
      const isUsed = placementOptions.some((name) => placement[name] === "specific_region");
      return violationIf(placement.specificRegions.length === 0 && isUsed, {
        path: "artifacts.placement.specificRegions",
        message: "a placement is specific_region, but specific_regions is empty",
        want: "at least one region",
      });
    },
    counterexample: { artifacts: { placement: { public_data: "specific_region" } } },
  },
  {
    id: "consistency-all-stops-at-one-failure",
    severity: "warning",
    description: "With consistency_level all, one unavailable node blocks writes to the blocks that it stores.",
    reads: ["artifacts.consistencyLevel"],
    check: ({ artifacts: { consistencyLevel } }) =>
      violationIf(consistencyLevel === "all", {
        path: "artifacts.consistencyLevel",
        message: "one unavailable node blocks writes to the blocks that it stores",
        want: "quorum",
      }),
    counterexample: { artifacts: { consistency_level: "all" } },
  },
  {
    id: "artifact-bucket-is-used",
    severity: "warning",
    description: "A bucket is used only with the backend s3, or as the source of a restore.",
    reads: ["artifacts.storage", "restore"],
    check: ({ artifacts: { storage }, restore }) =>
      violationIf(storage.backend !== "s3" && storage.s3.bucket !== undefined && restore === undefined, {
        path: "artifacts.storage.s3.bucket",
        message: "the bucket has no effect: the backend filesystem stores blocks on the members' disks",
        want: "artifacts.storage.backend: s3",
      }),
    counterexample: { artifacts: { storage: { s3: { bucket: "maif-artifacts" } } } },
  },
  {
    id: "artifact-bucket-replicates-itself",
    severity: "warning",
    description: "The replication options apply only to the backend filesystem.",
    reads: ["artifacts.storage.backend", "artifacts.replicationFactor", "artifacts.consistencyLevel"],
    check: ({ artifacts: { storage, replicationFactor, consistencyLevel } }) =>
      violationIf(storage.backend === "s3" && (replicationFactor !== undefined || consistencyLevel !== "quorum"), {
        path: replicationFactor === undefined ? "artifacts.consistencyLevel" : "artifacts.replicationFactor",
        message: "replication_factor and consistency_level have no effect: the bucket is responsible for durability",
        want: "neither option with the backend s3",
      }),
    counterexample: {
      artifacts: { replication_factor: 1, storage: { backend: "s3", s3: { bucket: "maif-artifacts" } } },
    },
  },
  {
    id: "artifact-role-follows-node-role",
    severity: "warning",
    description: "artifacts.role has no effect, because node.role determines a node's role.",
    reads: ["artifacts.role"],
    check: ({ artifacts: { role } }) =>
      violationIf(role !== undefined, {
        path: "artifacts.role",
        message: "the role has no effect: every member accepts writes and stores copies, and a gateway is a cache node",
        want: "no role; add gateways for cache nodes",
      }),
    counterexample: { artifacts: { role: "primary" } },
  },
  {
    id: "placement-classes-have-repositories",
    severity: "warning",
    description: "A placement for sensitive or compliance data needs the repositories of that class.",
    reads: ["artifacts.placement"],
    check: ({ artifacts: { placement } }) =>
      (["sensitive", "compliance"] as const).flatMap((name) =>
        violationIf(isRestricted(placement[`${name}Data`]) && placement[`${name}Repositories`].length === 0, {
          path: `artifacts.placement.${name}Data`,
          message: `the placement has no effect: no repository has the class ${name}`,
          want: `a list in artifacts.placement.${name}_repositories`,
        }),
      ),
    counterexample: { artifacts: { placement: { sensitive_data: "on_premises" } } },
  },
  {
    id: "tag-retention-keeps-something",
    severity: "error",
    description: "A tag retention rule needs keep_last, keep_pushed_within or keep_pulled_within.",
    reads: ["artifacts.retention.tags"],
    check: ({ artifacts: { retention } }) =>
      checkEach("artifacts.retention.tags", retention.tags ?? [], (rule) =>
        violationIf(!hasKeepOption(rule), {
          path: "keepLast",
          message: "the rule keeps nothing, so every matching tag would be deleted as soon as it is pushed",
          want: "keep_last, keep_pushed_within or keep_pulled_within",
        }),
      ),
    counterexample: { artifacts: { retention: { tags: [exampleTags] } } },
  },
  patternRule,
  {
    id: "upstreams-are-valid",
    severity: "error",
    description:
      "Each upstream needs its own registry, a URL without /v2, and at most one complete credential for the registry and one for its proxy.",
    reads: ["artifacts.upstreams"],
    check: ({ artifacts: { upstreams = [] } }) => [
      ...checkUnique("artifacts.upstreams", upstreams, "registry", (name) => `the registry ${name} is listed twice`),
      ...checkEach("artifacts.upstreams", upstreams, (upstream) => [
        ...violationIf((upstream.username === undefined) !== (upstream.password === undefined), {
          path: upstream.username === undefined ? "username" : "password",
          message: "username and password must be set together",
          want: "both or neither",
        }),
        ...violationIf(upstream.ecrRegion !== undefined && upstream.username !== undefined, {
          path: "ecrRegion",
          message: "ecr_region replaces username and password",
          want: "only one of them",
        }),
        ...violationIf(upstream.ecrEndpoint !== undefined && upstream.ecrRegion === undefined, {
          path: "ecrRegion",
          message: "ecr_endpoint has no effect without ecr_region",
          want: "the registry's region",
        }),
        ...violationIf((upstream.proxyUsername === undefined) !== (upstream.proxyPassword === undefined), {
          path: upstream.proxyUsername === undefined ? "proxyUsername" : "proxyPassword",
          message: "proxy_username and proxy_password must be set together",
          want: "both or neither",
        }),
        ...violationIf(upstream.proxyUsername !== undefined && upstream.proxyUrl === undefined, {
          path: "proxyUrl",
          message: "proxy_username has no effect without proxy_url",
          want: "the proxy's URL",
        }),
        ...violationIf(upstream.url !== undefined && getUpstreamUrl(upstream).endsWith("/v2"), {
          path: "url",
          message: "the node appends /v2 itself",
          want: "the URL without /v2",
        }),
      ]),
    ],
    counterexample: { artifacts: { upstreams: [{ registry: "docker.io", username: "acme" }] } },
  },
  {
    id: "upstream-credentials-stay-private",
    severity: "warning",
    description: "An upstream with a credential should require authentication, or limit what it fetches.",
    reads: ["artifacts.upstreams", "artifacts.publicRepositories", "security.auth.enabled"],
    check: ({ artifacts: { upstreams = [], publicRepositories }, security }) =>
      checkEach("artifacts.upstreams", upstreams, (upstream) => {
        const prefix = getCachePrefix(upstream);
        const isPublic = publicRepositories.some((each) => each.endsWith("*") && prefix.startsWith(each.slice(0, -1)));
        const isOpen = (upstream.password ?? upstream.ecrRegion) !== undefined && upstream.repositories === undefined;
        return violationIf(isOpen && (isPublic || !security.auth.enabled), {
          path: "repositories",
          message: `clients without a credential can pull everything that this account can pull from ${upstream.registry}`,
          want: "the repositories that everyone may pull",
        });
      }),
    counterexample: { artifacts: { upstreams: [{ registry: "docker.io", username: "acme", password: "example" }] } },
  },
  {
    id: "ollama-keys-need-external-url",
    severity: "error",
    description: "artifacts.ollama_keys requires external_url, which Ollama's signature is checked against.",
    reads: ["artifacts.ollamaKeys", "artifacts.externalUrl"],
    check: ({ artifacts: { ollamaKeys = [], externalUrl } }) =>
      violationIf(ollamaKeys.length > 0 && externalUrl === undefined, {
        path: "artifacts.externalUrl",
        message: "ollama_keys needs it: otherwise another registry could reuse a signature that Ollama has sent to it",
        want: "the URL that Ollama pulls from, for example https://registry.example.com",
      }),
    counterexample: {
      artifacts: {
        ollama_keys: [{ public_key: `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${"A".repeat(43)}`, repositories: ["*"] }],
      },
    },
  },
  {
    id: "external-url-has-no-path",
    severity: "error",
    description: "artifacts.external_url must have no path, because registry clients cannot use one.",
    reads: ["artifacts.externalUrl"],
    check: ({ artifacts: { externalUrl = "" } }) =>
      violationIf(/\/\/[^/]+\/./.test(externalUrl), {
        path: "artifacts.externalUrl",
        message: "registry clients cannot use a URL with a path",
        want: "the scheme, host and port only",
      }),
    counterexample: { artifacts: { external_url: "https://registry.example.com/v2/" } },
  },
];

export const clusterRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "pull-retention-needs-one-cluster",
    severity: "error",
    description: "Tags cannot expire by their last pull in mode standby, because standby regions do not record pulls.",
    reads: ["regions.mode", "artifacts.retention.tags"],
    check: ({ regions, artifacts: { retention } }) =>
      checkEach("artifacts.retention.tags", retention.tags ?? [], ({ keepPulledWithin }) =>
        violationIf(regions.mode === "standby" && keepPulledWithin !== undefined, {
          path: "keepPulledWithin",
          message: "standby regions do not record pulls, so a tag that is in use there would expire",
          want: "keep_last or keep_pushed_within",
        }),
      ),
    counterexample: threeRegions("standby", [], {
      artifacts: { retention: { tags: [{ ...exampleTags, keep_pulled_within: "30d" }] } },
    }),
  },
  {
    id: "placement-needs-regions-and-disks",
    severity: "warning",
    description: "Artifact placement requires regions.list and the filesystem backend.",
    reads: ["system", "regions.list", "artifacts.placement", "artifacts.storage.backend"],
    check: ({ system, regions, artifacts: { placement, storage } }) => {
      const name = placementOptions.find((each) => isRestricted(placement[each]));
      const hasRegions = regions.list.length > 0;
      return violationIf(system === "maif" && name !== undefined && (!hasRegions || storage.backend === "s3"), {
        path: `artifacts.placement.${name ?? ""}`,
        message: hasRegions
          ? "the placement limits which regions accept and serve the data, but all of it is stored in the one bucket"
          : "the placement has no effect: without regions, all data is stored where this cluster runs",
        want: "regions.list and the backend filesystem, or anywhere",
      });
    },
    counterexample: { system: "maif", artifacts: { placement: { public_data: "cloud" } } },
  },
  {
    id: "artifact-copies-within-members",
    severity: "error",
    description: "With the filesystem backend, artifacts.replication_factor must not exceed the number of members.",
    reads: ["system", "members", "artifacts.replicationFactor", "artifacts.storage.backend"],
    check: (spec) => {
      const {
        system,
        artifacts: { replicationFactor, storage },
      } = spec;
      const members = countAllowedCopies(spec);
      return violationIf(
        system === "maif" &&
          storage.backend === "filesystem" &&
          replicationFactor !== undefined &&
          replicationFactor > members,
        {
          path: "artifacts.replicationFactor",
          message:
            "replication_factor exceeds the number of members, but each copy of a block needs a different member",
          want: `at most ${members}, the number of members`,
        },
      );
    },
    counterexample: { system: "maif", artifacts: { replication_factor: 3 } },
  },
  {
    id: "artifact-cache-fits-volume",
    severity: "warning",
    description: "On Kubernetes, the artifact cache should leave 10% of the node's volume for other files.",
    reads: [
      "system",
      "gateways",
      "autoscaling.enabled",
      "resources.requests.storage",
      "artifacts.cacheSize",
      "artifacts.storage.backend",
    ],
    check: ({ system, gateways, autoscaling, resources, artifacts: { cacheSize, storage } }) => {
      if (system !== "maif") return [];
      const hasGateways = gateways > 0 || autoscaling.enabled;
      const volume = resources.requests.storage;
      return violationIf((hasGateways || storage.backend === "s3") && parseSize(cacheSize) > 0.9 * parseSize(volume), {
        path: "artifacts.cacheSize",
        message: `a cache of ${cacheSize} can fill the volume of ${volume}${hasGateways ? ", and Kubernetes then evicts the gateway" : ""}`,
        want: "at most 90% of resources.requests.storage",
      });
    },
    counterexample: { system: "maif", gateways: 1, target: { kind: "kubernetes" }, artifacts: { cache_size: "50Gi" } },
  },
];
