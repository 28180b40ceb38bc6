/** Finds settings that Kubernetes or a node would reject, before anything is created. Pure. */
import { clusterSpecSchema, listPaths, show, toWire, type ClusterSpec, type Problem } from "@quorumkit/schema";
import { clusterProblems, getMaxGateways, quorumSize, userFiles } from "../../../plan/clustered.ts";
import { sidecarProblems } from "../../../plan/sidecar-problems.ts";
import { planCluster } from "../../../plan/plan.ts";
import { backsUpToFolder } from "../../../plan/backups.ts";
import { mustBe } from "../../../plan/invalid-option.ts";
import { isWithin } from "../../../plan/paths.ts";
import { restoreDirectory } from "../../../plan/restore.ts";
import { directories, kubernetesPlacement, splitConfigs } from "../placement.ts";
import { hotText } from "./config.ts";
import { hasBackupsVolume } from "./volumes.ts";

/** Returns the problems that the schema alone cannot detect. */
export function nodeProblems(spec: ClusterSpec): Problem[] {
  return [
    ...clusterProblems(spec).filter(({ path }) => path === "consensus.mode"),
    ...sidecarProblems(spec),
    ...hostTuningProblems(spec),
    ...mountProblems(spec),
    ...fileProblems(spec),
    ...writablePathProblems(spec),
    ...backupProblems(spec),
    ...copyProblems(spec),
    ...restoreProblems(spec),
    ...scalingProblems(spec),
    ...sizeProblems(spec),
  ];
}

/** On Kubernetes, only the kubelet assigns cores and memory pages. */
function hostTuningProblems({ resources }: ClusterSpec): Problem[] {
  const { cpu, memory } = resources;
  const because = "the kubelet controls this through its CPU, memory and topology managers";
  const check = (option: string, got: unknown, allowed: string | number | undefined): Problem[] => {
    const want = `${allowed ?? "unset"} on Kubernetes`;
    return got === allowed ? [] : [mustBe("kubernetes-places-on-machines", option, got, want, because)];
  };
  return [
    ...check("resources.cpu.affinity", cpu.affinity, undefined),
    ...check("resources.cpu.reserved", cpu.reserved, 0),
    ...check("resources.memory.allocation", memory.allocation, "default"),
    ...check("resources.memory.numa_policy", memory.numaPolicy, "default"),
  ];
}

/** The kit's own directories, which mounts must not use. */
const reservedDirectories = [...Object.values(directories), "/tmp"];

function mountProblems({ target }: ClusterSpec): Problem[] {
  const { mounts } = target.kubernetes;
  return mounts.flatMap(({ secret, configMap, directory }, index): Problem[] => {
    const path = `target.kubernetes.mounts.${index}`;
    const problems: Problem[] = [];
    if ((secret === undefined) === (configMap === undefined)) {
      const got = secret === undefined ? "neither" : "both";
      const want = "either secret or config_map";
      const message = `${path} must have ${want}, got ${got}`;
      problems.push({ severity: "error", path, message, got, want, rule: "mount-names-one-object" });
    }
    const own = reservedDirectories.find((other) => overlaps(directory, other));
    if (own !== undefined) {
      const want = `a separate directory, for example /etc/mounted/${secret ?? configMap ?? "files"}`;
      problems.push(mustBe("mounts-stand-apart", `${path}.directory`, directory, want, `the node uses ${own}`));
    }
    const earlier = mounts.slice(0, index).findIndex((other) => overlaps(directory, other.directory));
    if (earlier >= 0) {
      const because = `target.kubernetes.mounts.${earlier} uses ${show(mounts[earlier]?.directory)}`;
      problems.push(
        mustBe(
          "mounts-stand-apart",
          `${path}.directory`,
          directory,
          "a directory that does not overlap another mount",
          because,
        ),
      );
    }
    return problems;
  });
}

function overlaps(a: string, b: string): boolean {
  return isWithin(a, b) || isWithin(b, a);
}

/** Files that options refer to must be in a mount, because a pod cannot see its host's files. */
function fileProblems(spec: ClusterSpec): Problem[] {
  const { mounts } = spec.target.kubernetes;
  // Without a placement, a node's only files are those in the spec.
  const named = new Set(
    planCluster({ ...spec, members: 1, gateways: 0 }).nodes.flatMap(({ config }) =>
      userFiles(config, directories.cold),
    ),
  );
  const missing = [...named].filter((path) => !mounts.some(({ directory }) => isWithin(path, directory)));
  return missing.map((path) => {
    const option = findOptionByValue(toWire(clusterSpecSchema, spec), path) ?? "a file";
    const want = "in a directory listed in target.kubernetes.mounts";
    return mustBe(
      "kubernetes-mounts-files",
      option,
      path,
      want,
      "mount the Secret or ConfigMap that contains the file",
    );
  });
}

/** Returns the snake_case path of the first option with the given value. */
function findOptionByValue(value: unknown, wanted: string, path: readonly string[] = []): string | undefined {
  if (value === wanted) return path.join(".");
  if (typeof value !== "object" || value === null) return undefined;
  for (const [key, item] of Object.entries(value)) {
    const found = findOptionByValue(item, wanted, [...path, key]);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** A node must write to its volume, because only that persists and the rest is read-only. */
function writablePathProblems(spec: ClusterSpec): Problem[] {
  const want = `a path under ${directories.data} (the pod's volume), or no value`;
  return listPaths(clusterSpecSchema, spec, "writes")
    .filter(({ path }) => !isWithin(path, directories.data))
    .map(({ option, path }) => mustBe("kubernetes-writes-to-its-volume", option, path, want));
}

/** Any member may lead and take backups, so several members need storage that all pods can reach. */
function backupProblems(spec: ClusterSpec): Problem[] {
  const { type, path } = spec.backup.storage;
  if (!backsUpToFolder(spec)) return [];
  if (spec.members > 1) {
    const because = `any of the ${spec.members} members can become the leader and take backups, but a volume belongs to one pod; only a single member can use ${show("filesystem")}`;
    const want = "s3 on Kubernetes, with a bucket";
    return [mustBe("kubernetes-backups-go-to-a-bucket", "backup.storage.type", type, want, because)];
  }
  if (path === undefined || isWithin(path, directories.backups)) return [];
  const want = `${directories.backups} (the pod's backup volume), a path under it, or no value`;
  return [mustBe("kubernetes-backups-go-to-their-volume", "backup.storage.path", path, want)];
}

function copyProblems({ backup }: ClusterSpec): Problem[] {
  const because = "a pod has no volume for a copy";
  return (backup.enabled ? (backup.copies ?? []) : []).flatMap(({ type }, index) => {
    const path = `backup.copies[${index}].type`;
    return type === "s3" ? [] : mustBe("kubernetes-backups-go-to-a-bucket", path, type, "s3 on Kubernetes", because);
  });
}

/** A pod can restore from a directory only if that is on its own backup volume. */
function restoreProblems(spec: ClusterSpec): Problem[] {
  const path = restoreDirectory(spec);
  if (path === undefined || (hasBackupsVolume(spec) && isWithin(path, directories.backups))) return [];
  const want = `s3://bucket/prefix, or a directory under ${directories.backups} for a single member with filesystem backups`;
  return [mustBe("kubernetes-restores-from-a-bucket", "restore.from", path, want)];
}

/** A ConfigMap holds 1 MiB. The rest is reserved for keys and admission times. */
const maxConfigBytes = 1_000_000;

/** All nodes share one ConfigMap, and each entry lists all peers. Small clusters always fit. */
function sizeProblems(spec: ClusterSpec): Problem[] {
  const { autoscaling, members } = spec;
  const gateways = getMaxGateways(spec);
  if (members + gateways <= 20) return [];
  const { nodes } = planCluster({ ...spec, gateways }, kubernetesPlacement(spec, "kit"));
  // All files have the same length as the first, apart from the digits in numbers.
  const length = Buffer.byteLength(hotText(splitConfigs(nodes.slice(0, 1)).hot[nodes[0]?.id ?? ""] ?? {}));
  const bytes = nodes.length * length;
  if (bytes <= maxConfigBytes) return [];
  const path = autoscaling.enabled ? "autoscaling.max_gateways" : "gateways";
  const because = `the config of ${nodes.length} nodes takes ${bytes} bytes, but a ConfigMap holds at most ${maxConfigBytes}`;
  return [mustBe("kubernetes-config-fits", path, gateways, "lower", because)];
}

/** Kubernetes cannot autoscale to 0, because there would be nothing left to measure. */
function scalingProblems({ autoscaling, members }: ClusterSpec): Problem[] {
  if (!autoscaling.enabled || autoscaling.minGateways > 0) return [];
  const quorum = quorumSize(members);
  const because = `a HorizontalPodAutoscaler cannot scale to zero. It scales only gateways: the ${members} members (quorum ${quorum}) are set by the members option`;
  const path = "autoscaling.min_gateways";
  return [mustBe("kubernetes-scales-from-one", path, autoscaling.minGateways, "at least 1", because)];
}
