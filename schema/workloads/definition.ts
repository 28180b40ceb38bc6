/** Types for declaring a workload as plain data and pure functions, so that shared code never refers to a specific workload. */
import type { z } from "zod";
import type { ClusterSpec } from "../cluster-spec.ts";
import type { MetricDefinition } from "../metrics/definition.ts";
import type { OptionUse } from "../rules/ignored-options/mode.ts";
import type { Rule } from "../rules/rule.ts";
import type { SharedConfig } from "../sections.ts";
import type { ClusterEngineSpec, EngineSpec, VolumeSpec } from "./engine.ts";
import type { WorkloadRoutes } from "./routes.ts";
import type { WorkloadData } from "./data.ts";

/** The system that runs a workload. Users select it with `system`. */
export interface SystemDefinition<Name extends string = string> {
  name: Name;
  /** Display name. */
  title: string;
  /** A short description for `quorumkit init --help`. */
  summary: string;
  /** Lists the system before the others, which follow the order of the registry. */
  listedFirst?: true;
  /** Whether nodes transfer files to each other over libp2p. */
  movesFiles: boolean;
  /** Prefix of its metric names. */
  metricPrefix: string;
  /** The Prometheus job that scrapes its nodes. */
  job: string;
  /** The API paths that its clients expect; `/api/v1` works on every system. */
  paths: {
    /** Prefix of the workload's routes. */
    api: string;
    /** The health check. */
    health: string;
    /** Prefix of the admin routes. */
    admin: string;
  };
  /** The ports that its clients expect. The preset sets those that differ from the defaults of the options. */
  ports: { api: number; metrics: number; p2p: number; consensusPeer?: number };
  /**
   * Its defaults in file format (snake_case), with a data directory that no other system uses. It sets no peer port, because
   * a single node has no etcd to listen on it.
   */
  preset: Readonly<{ [section: string]: unknown; storage: { [option: string]: unknown; data_dir: string } }>;
}

/** An OCI registry that a workload serves under `/v2/`. */
export interface RegistrySpec {
  /** An API key with only this permission gets a pull secret. */
  pullPermission: string;
  /** The option (snake_case) that sets the URL at which clients reach the registry, and its value. */
  urlOption: string;
  getUrl: (spec: ClusterSpec) => string | undefined;
  /** The registries that it is a mirror for, as image names spell them. */
  listMirrored: (spec: ClusterSpec) => readonly string[];
}

/** The parts of a definition from which the types of the cluster spec and of the metric registry are derived. */
interface WorkloadShape {
  /** Also the name of its section in the cluster spec and the node config. */
  name: string;
  system: SystemDefinition;
  /** Its section. Every option has a default, because configs of other systems contain the section too. */
  options: z.ZodObject;
  /** Sections that only the cluster spec has, by name. */
  clusterOptions?: Readonly<Record<string, z.ZodObject>>;
  /** Its metrics, whose names get the system's prefix. */
  metrics: Readonly<Record<string, MetricDefinition>>;
  engine?: { kind: string };
}

export interface WorkloadDefinition extends WorkloadShape {
  /** How backups, restores and standby regions treat its keys and files. */
  data: WorkloadData;
  /** The server that runs as a sidecar of each member. */
  engine?: EngineSpec;
  /** The distributed server that the members run together. */
  clusterEngine?: ClusterEngineSpec;
  /** The oldest glibc that its native addons run with. */
  minimumGlibc?: string;
  /** The volumes of each member, in addition to its data volume and those of its engine. */
  volumes?: readonly VolumeSpec[];
  /** The S3 bucket that its nodes use, if any, so that network policies allow it. The endpoint defaults to that of AWS. */
  bucket?: (spec: ClusterSpec) => { endpoint?: string | undefined } | undefined;
  /** The URLs of other servers that its nodes call, so that network policies allow them. */
  egress?: (spec: ClusterSpec) => readonly string[];
  /** Whether its nodes call AWS with their IAM role, apart from the bucket, so that network policies allow its credentials. */
  usesAwsRole?: (spec: ClusterSpec) => boolean;
  /** Its OCI registry, for which the components output pull secrets and containerd's configuration. */
  registry?: RegistrySpec;
  /** Validation rules for cluster specs and node configs. They run on every system. */
  rules?: readonly Rule<SharedConfig>[];
  /** Validation rules for cluster specs only. */
  clusterRules?: readonly Rule<ClusterSpec>[];
  /** Where its options have no effect, for the warnings about them. */
  optionUse?: OptionUse;
  /** Paths of the options that list regions, which must exist in `regions.list`. */
  regionOptions?: readonly string[];
  /** Whether a region that stores data can serve all of it. Default: true. */
  storesAllData?: (spec: ClusterSpec, region: string) => boolean;
  /** The value that a node uses if an option without a default is unset, by option path. Setting that value is not a change. */
  implicitValues?: Readonly<Record<string, (node: { members: number; dataDir: string }) => unknown>>;
  /** Defaults that depend on other options of the cluster spec. */
  clusterDefaults?: (spec: ClusterSpec) => Record<string, unknown>;
  /** Metadata about its HTTP routes, for shared code. */
  routes?: WorkloadRoutes;
  /** Maps each of its narrow permissions to the broader one that includes it. */
  permissions?: Readonly<Record<string, string>>;
  /** The gauge behind the autoscaling metric `queue_depth`, and whether each node reports its own queue or the cluster's. */
  queue?: { metric: MetricDefinition; labels?: Readonly<Record<string, string>>; scope: "node" | "cluster" };
  /** Metrics whose names a standard defines, and which therefore get no prefix. */
  standardMetrics?: Readonly<Record<string, MetricDefinition>>;
}

/**
 * A definition that keeps the exact types of its shape. It is an annotation, not inferred by a helper function, because
 * the type of the cluster spec is derived from the shape while the other members refer to that type.
 */
export type TypedWorkload<Shape extends WorkloadShape> = Shape & Omit<WorkloadDefinition, keyof WorkloadShape>;
