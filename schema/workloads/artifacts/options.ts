/** Options for the `artifacts` workload (system maif): an artifact store and OCI registry. */
import * as z from "zod";
import { httpUrl } from "../../kit/address.ts";
import { duration } from "../../kit/duration.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import {
  absolutePath,
  bucketName,
  dnsLabel,
  repositoryPatterns,
  requiredRepositoryPatterns,
} from "../../kit/string-formats.ts";
import { matching } from "../../kit/matching.ts";
import { immutableTags, tagRetention } from "./tag-options.ts";
import { upstream } from "./upstreams.ts";
import { coversPattern } from "../../kit/covers.ts";
import { deletes, hides, locksOut, warns, weakens } from "../../kit/impact.ts";
import {
  assigned,
  changed,
  disabled,
  enabled,
  entryRemoved,
  extended,
  lowered,
  movedTowards,
  raised,
  reduced,
  removed,
  sizeLowered,
  when,
  whileOn,
} from "../../kit/triggers.ts";
import {
  cacheExpires,
  collidingUpstreamAdded,
  immutableTagsExpire,
  immutableTagsReduced,
  maxAgeRemoved,
  otherUpstreamAdded,
  quotaTightened,
  tagRulesTightened,
  unprefixedUpstreamAdded,
} from "./triggers.ts";

const placementOption = (description: string) =>
  option(z.enum(["anywhere", "on_premises", "cloud", "nearest_cluster", "specific_region"]).default("anywhere"), {
    description,
    apply: "hot",
    impact: [
      locksOut(
        whileOn(
          "multiRegion",
          when("restricted", ({ after }) => after !== "anywhere"),
          "set",
        ),
        "clients in the excluded regions",
      ),
      weakens(
        when("changed from a restriction", ({ before }) => before !== "anywhere"),
        "data residency",
      ),
    ],
  });

const classPlacement = (repositories: string) =>
  placementOption(`The regions that may store ${repositories}. A change does not move or delete existing copies.`);

const s3 = section(
  { title: "S3 bucket", description: "Any S3-compatible bucket. Each cluster needs its own bucket or prefix." },
  {
    bucket: option(bucketName().optional(), {
      description: "Name of the bucket that stores the artifacts.",
      apply: "migrate",
      impact: hides(changed, "the artifacts in the old storage"),
      example: "maif-artifacts",
    }),
    region: option(
      matching(/^[a-z0-9][a-z0-9-]{0,62}$/, "a region name: up to 63 lower-case letters, digits and hyphens").default(
        "us-east-1",
      ),
      { description: "Region of the bucket.", apply: "rolling", impact: "none" },
    ),
    endpoint: option(httpUrl().optional(), {
      description: "URL of an S3-compatible service. Default: the AWS endpoint of the region.",
      apply: "rolling",
      impact: hides(changed, "the artifacts in the old service, unless both URLs lead to the same one"),
      example: "https://s3.example.com",
    }),
    prefix: option(
      matching(
        /^(?:[A-Za-z0-9._-]+\/)*$/,
        "an empty string, or a relative path of letters, digits and . _ - that ends with a slash",
      ).default(""),
      {
        description: "Prefix of all object keys.",
        apply: "migrate",
        impact: hides(changed, "the artifacts in the old storage"),
        example: "maif/",
      },
    ),
    pathStyle: option(z.boolean().default(false), {
      description: "Puts the bucket name in the path instead of the host name. Most services other than AWS need this.",
      apply: "rolling",
      impact: "none",
    }),
    checksums: option(z.boolean().optional(), {
      description:
        "Sends CRC32 checksums, which some services require and others reject. Default: only to AWS. Every request is also signed with the SHA-256 of its body.",
      apply: "rolling",
      impact: "none",
      example: true,
    }),
    accessKeyId: option(z.string().min(1).optional(), {
      description: "Access key ID for the bucket. If unset, the AWS SDK's default credential chain is used.",
      apply: "rolling",
      impact: locksOut(removed, "all clients, unless the default credential chain has access to the bucket"),
      secret: true,
    }),
    secretAccessKey: option(z.string().min(1).optional(), {
      description: "Secret access key that belongs to access_key_id.",
      apply: "rolling",
      impact: "none",
      secret: true,
    }),
  },
);

const storage = section(
  { title: "Artifact storage", description: "Where the blocks of artifacts are stored." },
  {
    backend: option(z.enum(["filesystem", "s3"]).default("filesystem"), {
      description:
        "Stores blocks on the disks of the members (`filesystem`), or in a bucket that all nodes share (`s3`).",
      apply: "migrate",
      impact: hides(changed, "the artifacts in the old storage"),
    }),
    directory: option(absolutePath().optional(), {
      description: "Directory of the blocks and the cache. Default: `artifacts` in the node's data directory.",
      apply: "migrate",
      impact: hides(changed, "the artifacts in the old storage"),
      writes: "optional-directory",
      example: "/var/lib/maif/artifacts",
    }),
    s3: s3.prefault({}),
    acceptDataLoss: option(matching(/^loss-[0-9a-f]{12}$/, "the value that the refusal names").optional(), {
      description:
        "Starts or restores the cluster although content is missing from its storage. Set it to the value that the refusal names, which applies only to that loss.",
      apply: "hot",
      impact: deletes(assigned, "the record of the missing content, which is then lost"),
      example: "loss-9f2c41d07a3b",
    }),
  },
);

const placement = section(
  {
    title: "Data placement",
    description: "Which regions may store which repositories. It applies to clusters with `regions`.",
  },
  {
    sensitiveRepositories: option(repositoryPatterns(), {
      description: "Repositories of the class `sensitive`. A change applies to blobs that are pushed afterwards.",
      apply: "hot",
      impact: [
        locksOut(whileOn("multiRegion", extended(coversPattern), "set"), "clients in the excluded regions"),
        weakens(reduced(coversPattern), "data residency"),
      ],
      example: ["hr/*"],
    }),
    complianceRepositories: option(repositoryPatterns(), {
      description: "Repositories of the class `compliance`, which takes precedence over `sensitive`.",
      apply: "hot",
      impact: [
        locksOut(whileOn("multiRegion", extended(coversPattern), "set"), "clients in the excluded regions"),
        weakens(reduced(coversPattern), "data residency"),
      ],
      example: ["eu/*"],
    }),
    sensitiveData: classPlacement("`sensitive_repositories`"),
    publicData: classPlacement("all other repositories"),
    cachedData: placementOption("The regions whose nodes may cache blocks on disk."),
    complianceData: classPlacement("`compliance_repositories`"),
    specificRegions: option(z.array(dnsLabel()).max(64).default([]), {
      description: "The regions, by their names in regions.list, that `specific_region` stands for.",
      apply: "hot",
      impact: [locksOut(reduced(), "clients in those regions"), weakens(extended(), "data residency")],
      example: ["eu-west-1"],
    }),
    onPremisesRegions: option(z.array(dnsLabel()).max(64).optional(), {
      description:
        "The regions that `on_premises` stands for; `cloud` stands for the others. Default: those in regions.list with the provider `on_premises`.",
      apply: "hot",
      impact: [
        locksOut(whileOn("multiRegion", changed, "set"), "clients in the excluded regions"),
        weakens(whileOn("multiRegion", changed, "set"), "data residency"),
      ],
      example: ["frankfurt"],
    }),
  },
);

const failureDetection = section(
  {
    title: "Failure detection",
    description: "When an unreachable member counts as lost, so that other members replace its copies.",
  },
  {
    interval: option(duration({ min: "100ms", max: "10m" }).default("10s"), {
      description: "How often each node checks which members are reachable.",
      apply: "hot",
      impact: "none",
    }),
    threshold: option(z.int().min(1).max(100).default(3), {
      description: "Consecutive failed checks after which a member counts as lost.",
      unit: "intervals",
      apply: "hot",
      impact: "none",
    }),
  },
);

const repair = section(
  {
    title: "Artifact repair",
    description:
      "Each member scrubs its blocks, and replaces missing or corrupted ones with copies from other members.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description:
        "Enables periodic scrubs. Regardless of it, every read verifies its blocks, and members fetch the blocks that they lack.",
      apply: "hot",
      impact: weakens(disabled, "the detection of corrupted blocks"),
    }),
    interval: option(duration({ min: "1m", max: "30d" }).default("24h"), {
      description: "How often each member reads and verifies all of its blocks.",
      apply: "hot",
      impact: weakens(raised, "the detection of corrupted blocks"),
    }),
  },
);

const garbageCollection = section(
  { title: "Garbage collection", description: "Applies retention and deletes unreferenced blobs, while serving." },
  {
    enabled: option(z.boolean().default(true), {
      description: "Enables garbage collection. Without it, nothing expires and no space is freed.",
      apply: "hot",
      impact: deletes(enabled, "expired versions and unreferenced blobs"),
    }),
    interval: option(duration({ min: "1s", max: "7d" }).default("10m"), {
      description: "Time between two garbage collection runs.",
      apply: "hot",
      impact: "none",
    }),
    gracePeriod: option(duration({ min: "1s", max: "30d" }).default("12h"), {
      description:
        "How long an unreferenced blob stays available after it was uploaded, mounted or checked with HEAD, or after its manifest was pulled. It must exceed the slowest push.",
      apply: "hot",
      impact: deletes(lowered, "unreferenced blobs sooner"),
    }),
    undeleteWindow: option(duration({ min: "1s", max: "365d" }).optional(), {
      description:
        "How long a deleted image or tag can be brought back. Its content stays in the storage for that long, but does not count towards a quota. Default: grace_period.",
      apply: "hot",
      impact: deletes(lowered, "deleted images and tags sooner, and permanently"),
      example: "7d",
    }),
    uploadTtl: option(duration({ min: "1s", max: "30d" }).default("24h"), {
      description: "How long an upload may receive no data before it is discarded.",
      apply: "hot",
      impact: deletes(lowered, "paused uploads sooner"),
    }),
  },
);

const retention = section(
  {
    title: "Retention",
    description:
      "Which tags and untagged versions expire. `keep_versions` and `max_age` are the default for repositories without a policy of their own, and a version expires if it exceeds either. By default, nothing expires.",
  },
  {
    keepVersions: option(z.int().min(1).max(1_000_000).optional(), {
      description: "Number of newest versions to keep in each repository.",
      unit: "versions",
      apply: "hot",
      impact: deletes(lowered, "older untagged versions"),
      example: 10,
    }),
    maxAge: option(duration({ min: "1s", max: "36500d" }).optional(), {
      description:
        "Age at which an untagged version is deleted. It counts from the latest of its push, the loss of its last tag and its last pull.",
      apply: "hot",
      impact: [
        deletes(lowered, "older untagged versions"),
        deletes(maxAgeRemoved, "the untagged images that it kept from `keep_versions` or `tags`"),
      ],
      example: "90d",
    }),
    tags: option(z.array(tagRetention).max(100).optional(), {
      description: "Rules by which tags expire. A version is deleted when its last tag expires.",
      apply: "hot",
      impact: deletes(tagRulesTightened, "tags and their versions"),
      example: [{ repositories: ["team-a/*"], tags: ["pr-*"], keep_last: 10 }],
    }),
  },
);

const quota = section(
  { title: "Storage quota", description: "A limit that a group of repositories shares." },
  {
    repositories: option(requiredRepositoryPatterns(), {
      description: "The repositories that share the quota: names, or prefixes followed by `*`.",
      apply: "hot",
      impact: "list",
      example: ["team-a/*"],
    }),
    maxSize: option(size({ min: "1Mi", max: "1000Ti" }), {
      description: "Maximum size of their distinct blobs and incomplete uploads. Pushes beyond it are rejected.",
      apply: "hot",
      impact: "list",
      example: "100Gi",
    }),
  },
);

const ollamaKey = section(
  { title: "Ollama key", description: "An Ollama server that may pull private models. Ollama cannot send a password." },
  {
    publicKey: option(
      matching(
        /^ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI[A-Za-z0-9+/]{43}(?: [ -~]*)?\n?$/,
        "a public key that starts with ssh-ed25519",
      ),
      {
        description: "The content of the server's `~/.ollama/id_ed25519.pub`.",
        apply: "hot",
        impact: "none",
        example: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
      },
    ),
    repositories: option(requiredRepositoryPatterns(), {
      description: "The repositories that it may pull: names, or prefixes followed by `*`.",
      apply: "hot",
      impact: locksOut(reduced(coversPattern), "its server from those repositories"),
      example: ["models/*"],
    }),
  },
);

export const artifacts = section(
  { title: "Artifacts", description: "The workload of system maif: an artifact store and OCI registry." },
  {
    role: option(z.enum(["primary", "secondary", "cache"]).optional(), {
      description:
        "Accepted only for compatibility with MAIF. The actual role follows from `node.role`: every member accepts writes and stores copies, and a gateway is a cache node.",
      apply: "rolling",
      impact: "none",
      onlyChecked: true,
      example: "cache",
    }),
    replicationFactor: option(z.int().min(1).max(20).optional(), {
      description:
        "Copies of each block on the backend `filesystem`, each on a different member. Default: 3, or the number of members if that is lower.",
      unit: "copies",
      apply: "hot",
      impact: [deletes(lowered, "copies of each block"), weakens(lowered, "redundancy")],
      env: ["MAIF_REPLICATION_FACTOR"],
      example: 3,
    }),
    consistencyLevel: option(z.enum(["one", "quorum", "all"]).default("quorum"), {
      description: "Copies that must be on disk before a write is acknowledged; `quorum` is a majority of them.",
      apply: "hot",
      impact: weakens(movedTowards("all", "quorum", "one"), "the durability of acknowledged pushes"),
    }),
    blockSize: option(size({ min: "64Ki", max: "64Mi" }).default("4Mi"), {
      description: "Maximum size of the blocks of new blobs. A block is the unit of verification, repair and caching.",
      apply: "hot",
      impact: "none",
    }),
    maxArtifactSize: option(size({ min: "1Mi", max: "5Ti" }).default("10Gi"), {
      description: "Maximum size of one file or layer.",
      apply: "hot",
      impact: locksOut(sizeLowered, "clients that push larger files"),
    }),
    cacheSize: option(size({ min: "1Mi", max: "100Ti" }).default("10Gi"), {
      description:
        "Disk space for cached blocks on each gateway, and with the backend `s3` on each member too. The least recently used blocks are evicted first.",
      apply: "hot",
      impact: "none",
    }),
    publicRepositories: option(repositoryPatterns(), {
      description: "Repositories that clients may read without a credential if authentication is enabled.",
      apply: "hot",
      impact: [
        locksOut(reduced(coversPattern), "clients without a credential"),
        weakens(extended(coversPattern), "authentication"),
      ],
      example: ["library/*"],
    }),
    immutableTags: option(z.array(immutableTags).max(100).optional(), {
      description: "Tags that cannot be moved or deleted, and that never expire.",
      apply: "hot",
      impact: [
        deletes(immutableTagsExpire, "those that `retention.tags` does not keep"),
        weakens(immutableTagsReduced, "their protection against overwriting"),
      ],
      example: [{ repositories: ["*"], tags: ["v*"] }],
    }),
    quotas: option(z.array(quota).max(1_000).optional(), {
      description: "Storage quotas. A push must fit into every quota that matches its repository.",
      apply: "hot",
      impact: locksOut(quotaTightened, "pushes beyond the quota"),
      example: [{ repositories: ["team-a/*"], max_size: "100Gi" }],
    }),
    upstreams: option(z.array(upstream).max(64).optional(), {
      description: "The registries that this one is a pull-through cache for.",
      apply: "hot",
      impact: [
        deletes(cacheExpires, "the cached images that those rules do not keep"),
        hides(unprefixedUpstreamAdded, "the local repositories with those names"),
        locksOut(collidingUpstreamAdded, "clients that push to them, because they become a cache"),
        warns(otherUpstreamAdded, "turns any local repository with that prefix into a cache that rejects pushes"),
        locksOut(entryRemoved(), "the affected clients"),
      ],
      entries: { noun: "upstream", field: "registry" },
      example: [{ registry: "docker.io" }],
    }),
    ollamaKeys: option(z.array(ollamaKey).max(1_000).optional(), {
      description: "The Ollama servers that may pull private models. It needs `external_url`.",
      apply: "hot",
      impact: locksOut(entryRemoved("revoked"), "the affected servers"),
      entries: { noun: "Ollama key", field: "publicKey" },
    }),
    externalUrl: option(httpUrl().optional(), {
      description:
        "The URL at which registry clients reach the cluster, without a path. Token authentication sends them there. Default: the address of each request, if the node can determine it.",
      apply: "hot",
      impact: locksOut(changed, "clients that cannot reach the new URL"),
      example: "https://registry.example.com",
    }),
    storage: storage.prefault({}),
    retention: retention.prefault({}),
    garbageCollection: garbageCollection.prefault({}),
    placement: placement.prefault({}),
    failureDetection: failureDetection.prefault({}),
    repair: repair.prefault({}),
  },
);
