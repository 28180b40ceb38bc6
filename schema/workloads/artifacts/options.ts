/** Options for the `artifacts` workload (system maif): content-addressed blocks on primaries, secondaries and caches. */
import { z } from "zod";
import { httpUrl } from "../../kit/address.ts";
import { duration } from "../../kit/duration.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import { absolutePath, bucketName, dnsLabel } from "../../kit/string-formats.ts";

const placementOption = (subject: string) =>
  option(z.enum(["anywhere", "on_premises", "cloud", "nearest_cluster", "specific_region"]).default("anywhere"), {
    description: `Where ${subject} may be kept. A change applies to new artifacts; a rebalance moves the others.`,
    apply: "hot",
  });

const s3 = section(
  { title: "S3 bucket", description: "Any S3-compatible bucket." },
  {
    bucket: option(bucketName().optional(), {
      description: "Name of the bucket.",
      apply: "migrate",
      example: "maif-artifacts",
    }),
    region: option(
      z
        .string()
        .regex(/^[a-z0-9][a-z0-9-]{0,62}$/, "a region name: up to 63 lower-case letters, digits and hyphens")
        .default("us-east-1"),
      { description: "Region of the bucket.", apply: "rolling" },
    ),
    endpoint: option(httpUrl().optional(), {
      description: "Address of a service that is not AWS. Without it, that of AWS in the region.",
      apply: "rolling",
      example: "https://s3.example.com",
    }),
    prefix: option(
      z
        .string()
        .regex(
          /^(?:[A-Za-z0-9._-]+\/)*$/,
          "nothing, or a path of letters, digits and . _ - that ends with a slash and begins with none",
        )
        .default(""),
      {
        description: "Start of the names of all objects.",
        apply: "migrate",
        example: "maif/",
      },
    ),
    pathStyle: option(z.boolean().default(false), {
      description: "Puts the bucket into the path instead of the host name, as most services other than AWS want it.",
      apply: "rolling",
    }),
    accessKeyId: option(z.string().min(1).optional(), {
      description: "Access key. Without it the credentials of the environment, machine or pod are used.",
      apply: "rolling",
      secret: true,
    }),
    secretAccessKey: option(z.string().min(1).optional(), {
      description: "Secret of the access key.",
      apply: "rolling",
      secret: true,
    }),
  },
);

const storage = section(
  { title: "Artifact storage", description: "Where the blocks of artifacts are kept." },
  {
    backend: option(z.enum(["filesystem", "s3"]).default("filesystem"), {
      description: "Where blocks are kept: `filesystem` is the node's own disk, `s3` a bucket that all nodes share.",
      apply: "migrate",
    }),
    directory: option(absolutePath().optional(), {
      description: "Directory of the blocks. Without it, `artifacts` in the node's data directory.",
      apply: "migrate",
      writes: "directory",
      example: "/var/lib/maif/artifacts",
    }),
    s3: s3.prefault({}),
  },
);

const placement = section(
  {
    title: "Data placement",
    description: "Which sites may hold which class of artifacts.",
  },
  {
    sensitiveData: placementOption("artifacts of class sensitive"),
    publicData: placementOption("artifacts of class public"),
    cachedData: placementOption("cached copies"),
    complianceData: placementOption("artifacts of class compliance"),
    specificRegions: option(z.array(dnsLabel()).max(64).default([]), {
      description: "The regions, by their names in regions.list, that `specific_region` stands for.",
      apply: "hot",
      example: ["eu-west-1"],
    }),
  },
);

const failureDetection = section(
  {
    title: "Failure detection",
    description: "When a node's copies count as lost, so that others are made.",
  },
  {
    interval: option(duration({ min: "100ms", max: "10m" }).default("10s"), {
      description: "How often nodes show that they are there.",
      apply: "hot",
    }),
    threshold: option(z.int().min(1).max(100).default(3), {
      description: "Intervals without a sign after which a node counts as lost.",
      unit: "intervals",
      apply: "hot",
    }),
  },
);

const repair = section(
  {
    title: "Artifact repair",
    description: "Looks for blocks that are damaged or have too few copies, and mends them from good copies.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Turns repair on. Blocks are checked against their digest on every read in any case.",
      apply: "hot",
    }),
    interval: option(duration({ min: "1m", max: "30d" }).default("24h"), {
      description: "How often all blocks are checked.",
      apply: "hot",
    }),
  },
);

export const artifacts = section(
  { title: "Artifacts", description: "The workload of system maif: content-addressed artifacts.", planned: true },
  {
    role: option(z.enum(["primary", "secondary", "cache"]).optional(), {
      description:
        "What a node does for artifacts: takes writes and keeps originals, keeps copies, or keeps what was read lately. Without it a member is primary for the blocks placed on it and secondary for the others, and a gateway is a cache.",
      apply: "rolling",
      example: "cache",
    }),
    replicationFactor: option(z.int().min(1).max(20).optional(), {
      description: "Copies of every block, each on another node. Without it 3, or as many as there are members.",
      unit: "copies",
      apply: "hot",
      env: ["MAIF_REPLICATION_FACTOR"],
      example: 3,
    }),
    consistencyLevel: option(z.enum(["one", "quorum", "all"]).default("quorum"), {
      description: "Copies that must have a write before it is acknowledged; `quorum` is a majority of them.",
      apply: "hot",
    }),
    blockSize: option(size({ min: "64Ki", max: "64Mi" }).default("4Mi"), {
      description: "Size of the blocks that new artifacts are cut into.",
      apply: "hot",
    }),
    maxArtifactSize: option(size({ min: "1Mi", max: "5Ti" }).default("10Gi"), {
      description: "Largest artifact.",
      apply: "hot",
    }),
    cacheSize: option(size({ min: "1Mi", max: "100Ti" }).default("10Gi"), {
      description: "Room for cached blocks on one node; those read longest ago go first.",
      apply: "hot",
    }),
    storage: storage.prefault({}),
    placement: placement.prefault({}),
    failureDetection: failureDetection.prefault({}),
    repair: repair.prefault({}),
  },
);
