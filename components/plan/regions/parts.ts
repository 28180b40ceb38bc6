/** Derives what one region runs from the multi-region spec. Pure. */
import {
  type ClusterSpec,
  getInitialPrimary,
  formatDuration,
  type NodeConfig,
  readClusterArgs,
  type Region,
  regionsWithData,
  roundTripBetween,
  timingOf,
  tlsPortOf,
  votersOf,
  witnessesOf,
} from "@quorumkit/schema";
import { formatNodeId } from "../plan.ts";
import { withCloudDefaults } from "./clouds.ts";
import { regionHosts } from "./hosts.ts";
import { type KeySource, type SharedToken, deriveSharedToken } from "./keys.ts";

/** A voting member of a cross-region quorum. */
export interface Voter {
  id: string;
  region: string;
  /** Host name that is reachable from all regions. */
  host: string;
}

/** The nodes of one cluster that run in one region. */
export interface RegionPart {
  /** The spec of only these nodes: `members` counts the local ones, and `name` prefixes node ids and objects. */
  spec: ClusterSpec;
  region: Region;
  /** The cluster name in the node configs. */
  cluster: string;
  /** The members in all regions. Empty if they are all in this region. */
  voters: Voter[];
  /** Excludes the CA file, whose path the target sets. */
  multiRegion?: NonNullable<NodeConfig["multiRegion"]>;
  /** The witnesses' port, and the part name of this region's witness, if it has one. */
  witnesses?: { port: number; name?: string };
  keys: KeySource;
  /** The purposes from which the join token and the admin token are derived. */
  tokens: { join: SharedToken; admin: SharedToken };
}

/** Returns a region's data part, then its witness part. The spec must have no `regionProblems`. */
export function getRegionParts(spec: ClusterSpec, region: Region): RegionPart[] {
  if (spec.regions.mode === "stretched") return [stretchedPart(spec, region)];
  return [
    ...(region.role === "witness" ? [] : [standbyPart(spec, region)]),
    ...(witnessesOf(spec.regions).includes(region) ? [witnessPart(spec, region)] : []),
  ];
}

function standbyPart(spec: ClusterSpec, region: Region): RegionPart {
  const { regions } = spec;
  const data = dataPart(spec, region, "standby");
  const witnessRegions = witnessesOf(regions);
  const distance = (other: Region) => roundTripBetween(region, other) ?? Number.MAX_SAFE_INTEGER;
  const { cluster, spec: witness } = witnessPart(spec, region);
  const port = tlsPortOf(witness.api) ?? witness.api.port;
  const witnessUrl = (other: Region) => `https://${createVoter(cluster, other, 1).host}:${port}`;
  const consensus = data.spec.consensus;
  return {
    ...data,
    spec: {
      ...data.spec,
      members: region.members,
      consensus: consensus.clusterSize === undefined ? consensus : { ...consensus, clusterSize: region.members },
    },
    multiRegion: {
      ...data.multiRegion,
      regions: regionsWithData(regions).map((other) => ({
        name: other.name,
        url: other.endpoint ?? "",
        ...getVisibleBucket(region, other),
      })),
      witnesses: [...witnessRegions].sort((a, b) => distance(a) - distance(b)).map(witnessUrl),
      witnessToken: deriveSharedToken(data.keys, "witness-token"),
    },
    witnesses: { port, ...(witnessRegions.includes(region) ? { name: witness.name } : {}) },
  };
}

/**
 * A missing bucket proves that its region was never deployed only if bucket names are global, as they are within one cloud.
 * Sites on premises may each have their own S3 service.
 */
function getVisibleBucket(from: Region, { provider, backups: { bucket }, machines, name }: Region) {
  const isVisible = provider === from.provider && (provider === "aws" || provider === "gcp");
  return bucket !== undefined && isVisible ? { bucket, bucketRegion: machines.region ?? name } : {};
}

function stretchedPart(spec: ClusterSpec, region: Region): RegionPart {
  const data = dataPart(spec, region, "stretched");
  const counts = votersOf(spec.regions, spec.members);
  const voters = spec.regions.list.flatMap((other) =>
    Array.from({ length: counts.get(other.name) ?? 0 }, (_, index) => createVoter(spec.name, other, index + 1)),
  );
  return {
    ...data,
    spec: {
      ...data.spec,
      name: partName(spec.name, region),
      members: counts.get(region.name) ?? 0,
      consensus: { ...data.spec.consensus, ...getRaftTiming(spec) },
    },
    voters,
  };
}

/** The settings of a data region that both modes share. */
function dataPart(
  spec: ClusterSpec,
  region: Region,
  mode: "stretched" | "standby",
): Required<Omit<RegionPart, "witnesses">> {
  const { backup, consensus, placement, regions, security } = spec;
  const { bucket } = region.backups;
  // The rule region-buckets-override-backup-storage warns about the values that this replaces.
  const storage = bucket === undefined ? {} : { bucket, region: region.machines.region ?? region.name };
  // Each standby region has its own timeline. A stretched cluster has only one.
  const copies = backup.copies?.map((copy) =>
    mode === "standby" ? { ...copy, prefix: `${copy.prefix ?? spec.name}/${region.name}` } : copy,
  );
  return {
    spec: {
      ...spec,
      // Even a single member uses etcd, because it needs the CA and tokens of a cluster.
      consensus: { ...consensus, engine: "etcd" },
      placement: { ...placement, region: region.name, zones: region.zones.length > 0 ? region.zones : placement.zones },
      backup: { ...backup, storage: { ...backup.storage, ...storage }, ...(copies && { copies }) },
      security: {
        ...security,
        tls: { ...security.tls, names: [...new Set([...security.tls.names, ...regionHosts(regions)])] },
      },
      target: { ...spec.target, kubernetes: getKubernetesTarget(spec, region) },
    },
    region,
    cluster: spec.name,
    voters: [],
    multiRegion: {
      mode,
      region: region.name,
      primary: getInitialPrimary(regions)?.name ?? "",
      regions: [],
      witnesses: [],
      disasterRecovery: regions.disasterRecovery,
    },
    keys: getKeySource(spec),
    tokens: { join: "join-token", admin: "admin-token" },
  };
}

/** A witness stores only one record. */
const witnessResources = {
  requests: { cpu: "100m", memory: "192Mi", storage: "1Gi" },
  limits: { cpu: "1", memory: "512Mi" },
};

/** A witness is a plain coordinator without add-ons, regardless of the system. */
function witnessPart(spec: ClusterSpec, region: Region): RegionPart {
  const cluster = `${spec.name}-witness`;
  const { value: plain, errors } = readClusterArgs({
    name: "witness",
    system: "coordinator",
    consensus: { engine: "etcd", quota: "256Mi" },
    api: { tls: { enabled: true }, plainHttp: "off" },
    security: { auth: { enabled: true } },
    resources: witnessResources,
    storage: { maxSize: witnessResources.requests.storage },
    loadBalancer: { enabled: false, serviceType: "ClusterIP" },
    observability: { prometheus: { enabled: false } },
    target: { kind: "kubernetes" },
  });
  if (plain === undefined) throw new Error(`the witness spec is invalid: ${JSON.stringify(errors)}`);
  const shared = getKubernetesTarget(spec, region);
  const own = plain.target.kubernetes;
  const kubernetes = {
    ...shared,
    // In a data region, the witness shares the namespace of the data nodes.
    createNamespace: shared.createNamespace && region.role === "witness",
    serviceAccount: undefined,
    joinTokenSecret: undefined,
    nodePort: undefined,
    annotations: {},
    mounts: [],
    ingress: own.ingress,
    admissionPolicy: false,
    networkPolicies: { ...shared.networkPolicies, clientNamespaces: [], clientNetworks: [], egressNetworks: [] },
  };
  return {
    spec: {
      ...plain,
      name: partName(cluster, region),
      consensus: { ...plain.consensus, ...getRaftTiming(spec) },
      placement: { ...plain.placement, region: region.name },
      regions: { ...plain.regions, list: spec.regions.list },
      target: { ...plain.target, kubernetes },
    },
    region,
    cluster,
    voters: witnessesOf(spec.regions).map((other) => createVoter(cluster, other, 1)),
    keys: getKeySource(spec),
    tokens: { join: "witness-join-token", admin: "witness-token" },
  };
}

/** The namespace defaults to the cluster's name, not the part's. */
function getKubernetesTarget(spec: ClusterSpec, region: Region) {
  const { kubernetes } = withCloudDefaults(spec, region).target;
  return {
    ...kubernetes,
    namespace: kubernetes.namespace ?? spec.name,
    certificates: { ...kubernetes.certificates, from: "kit" as const },
  };
}

function getRaftTiming(spec: ClusterSpec) {
  const { heartbeat, election } = timingOf(spec);
  return { heartbeatInterval: formatDuration(heartbeat), electionTimeout: formatDuration(election) };
}

function getKeySource({ name, regions: { secret } }: ClusterSpec): KeySource {
  if (secret === undefined) throw new Error("regions.secret is missing for a region");
  return { name, secret };
}

/** Node ids include the region, so they stay stable if other regions change. */
function partName(cluster: string, { name }: Region): string {
  return `${cluster}-${name}`;
}

function createVoter(cluster: string, region: Region, number: number): Voter {
  const id = formatNodeId(partName(cluster, region), "member", number);
  return { id, region: region.name, host: `${id}.${region.domain ?? ""}` };
}

export function getRemoteVoters(part: RegionPart | undefined): Voter[] {
  return part?.voters.filter(({ region }) => region !== part.region.name) ?? [];
}
