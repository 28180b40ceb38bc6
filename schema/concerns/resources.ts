/** Options for a node's CPU, memory and disk usage. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { cpuQuantity } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";

const memorySize = () => size({ min: "128Mi", max: "64Ti" });

const reservation =
  "It is reserved on Kubernetes and in a Swarm stack file. For nodes on the local host, `quorumkit doctor` only compares it with the host's capacity.";

const requests = section(
  { title: "Requests", description: "Resources that are reserved for each node." },
  {
    cpu: option(cpuQuantity().default("1"), {
      description: `CPU request of each node. ${reservation}`,
      unit: "cores",
      apply: "rolling",
      impact: "none",
    }),
    memory: option(memorySize().default("2Gi"), {
      description: `Memory request of each node. ${reservation}`,
      apply: "rolling",
      impact: "none",
    }),
    storage: option(size({ min: "1Gi", max: "1000Ti" }).default("50Gi"), {
      description: "Size of each node's data volume. Volumes can be expanded while the nodes run, but cannot shrink.",
      apply: "hot",
      impact: "none",
      onlyOn: "kubernetes",
    }),
  },
);

const limits = section(
  {
    title: "Limits",
    description: "Resource limits of each node that runs in a container.",
  },
  {
    cpu: option(cpuQuantity().default("4"), {
      description:
        "CPU limit of each node's container. On Docker, `pulumi up` rounds it up to whole cores. On Kubernetes, it applies to members only if target.kubernetes.limit_cpu is true.",
      unit: "cores",
      apply: "rolling",
      impact: "none",
    }),
    memory: option(memorySize().default("8Gi"), {
      description:
        "Memory limit of each node's container. A container that exceeds it is OOM-killed. It is not enforced on a local process or a systemd unit, which has target.single_node.systemd.memory_max.",
      apply: "rolling",
      impact: "none",
    }),
  },
);

const cpu = section(
  {
    title: "CPU",
    description: "CPU reservation and affinity.",
    retired: {
      reason: "the host or the kubelet assigns CPU cores",
      replacement:
        "resources.requests.cpu and resources.limits.cpu, and the kubelet's static CPU Manager policy for pinning",
    },
  },
  {
    // A default of 1 would take half of a two-core host.
    reserved: option(z.int().min(0).max(256).default(0), {
      description: "Number of the host's CPU cores to reserve for other processes.",
      unit: "cores",
      apply: "rolling",
      impact: "none",
    }),
    affinity: option(
      matching(
        /^(?:numa-node-\d+|\d+(?:-\d+)?(?:,\d+(?:-\d+)?)*)$/,
        "a NUMA node or a list of cores, for example numa-node-0 or 0-3,8",
      ).optional(),
      {
        description: "NUMA node or CPU cores to pin the node to. Defaults to all cores.",
        apply: "rolling",
        impact: "none",
        example: "numa-node-0",
      },
    ),
  },
);

const memory = section(
  {
    title: "Memory",
    description: "Memory allocation settings.",
    retired: {
      reason: "Node.js and etcd use no explicit huge pages, and the host sets the NUMA policy",
      replacement: "the kubelet's Topology Manager, or numactl",
    },
  },
  {
    // `hugepages` and `preferred` fail on hosts that are not configured for them.
    allocation: option(z.enum(["default", "hugepages"]).default("default"), {
      description: "Page size for memory allocation. Huge pages must be reserved on the host first.",
      apply: "rolling",
      impact: "none",
    }),
    numaPolicy: option(z.enum(["default", "preferred", "bind", "interleave"]).default("default"), {
      description: "NUMA policy for memory allocation.",
      apply: "rolling",
      impact: "none",
    }),
  },
);

const disk = section(
  {
    title: "Disk",
    description: "Disk I/O settings.",
    retired: {
      reason: "the engines use the page cache, and read-ahead is a setting of the block device",
      replacement: "target.kubernetes.storage_class, or blockdev --setra on the host",
    },
  },
  {
    type: option(z.enum(["nvme", "ssd", "hdd"]).default("ssd"), {
      description: "Type of the disk that holds the data directory. It determines how much is written at a time.",
      apply: "rolling",
      impact: "none",
    }),
    directIo: option(z.boolean().default(false), {
      description: "Bypasses the page cache for bulk data (models and artifacts).",
      apply: "rolling",
      impact: "none",
    }),
    readAhead: option(size({ min: "4KB", max: "64MB" }).optional(), {
      description: "Read-ahead size for bulk data. Defaults to the operating system's setting.",
      apply: "rolling",
      impact: "none",
      example: "2MB",
    }),
  },
);

export const resources = section(
  { title: "Resources", description: "CPU, memory and disk resources of each node." },
  {
    requests: requests.prefault({}),
    limits: limits.prefault({}),
    cpu: cpu.prefault({}),
    memory: memory.prefault({}),
    storage: disk.prefault({}),
  },
);

export const gc = section(
  {
    title: "Garbage collection",
    description: "Memory management of the node and its engines.",
    retired: {
      reason: "the node runs on Node.js, which does not use Go's garbage collector",
      replacement: "resources.limits.memory",
    },
  },
  {
    targetPercentage: option(z.int().min(10).max(1_000).default(75), {
      description:
        "Heap growth that triggers garbage collection in the Go processes: etcd, Weaviate and Ollama (GOGC).",
      unit: "percent",
      apply: "rolling",
      impact: "none",
    }),
    maxPause: option(duration({ min: "1ms", max: "10s" }).default("10ms"), {
      description: "Garbage collection pauses longer than this are logged and counted.",
      apply: "hot",
      impact: "none",
    }),
    concurrentWorkers: option(z.int().min(1).max(256).default(4), {
      description: "Number of threads for the node's concurrent garbage collection.",
      unit: "threads",
      apply: "rolling",
      impact: "none",
    }),
  },
);
