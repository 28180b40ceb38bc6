/** Options for a node's CPU, memory and disk usage. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { cpuQuantity } from "../kit/string-formats.ts";

const memorySize = () => size({ min: "128Mi", max: "64Ti" });

const requests = section(
  { title: "Requests", description: "What a node is given in any case." },
  {
    cpu: option(cpuQuantity().default("1"), {
      description: "Cores.",
      unit: "cores",
      apply: "rolling",
    }),
    memory: option(memorySize().default("2Gi"), { description: "Memory.", apply: "rolling" }),
    storage: option(size({ min: "1Gi", max: "1000Ti" }).default("50Gi"), {
      description:
        "Size of the volume for the data directory, on targets that make volumes. They grow while nodes run, and never shrink.",
      apply: "hot",
      onlyOn: "kubernetes",
    }),
  },
);

const limits = section(
  {
    title: "Limits",
    description: "What a node can't go beyond.",
  },
  {
    cpu: option(cpuQuantity().default("4"), {
      description: "Cores; on Kubernetes members are held to it with target.kubernetes.limit_cpu alone.",
      unit: "cores",
      apply: "rolling",
    }),
    memory: option(memorySize().default("8Gi"), {
      description: "Memory; a node that takes more is killed.",
      apply: "rolling",
    }),
  },
);

const cpu = section(
  { title: "CPU", description: "Placement on cores.", planned: true },
  {
    // A default of 1 would take half of a two-core host.
    reserved: option(z.int().min(0).max(256).default(0), {
      description: "Cores of the machine that are left to other processes.",
      unit: "cores",
      apply: "rolling",
    }),
    affinity: option(
      z
        .string()
        .regex(
          /^(?:numa-node-\d+|\d+(?:-\d+)?(?:,\d+(?:-\d+)?)*)$/,
          "a NUMA node or a list of cores, for example numa-node-0 or 0-3,8",
        )
        .optional(),
      {
        description: "NUMA node or cores that the node runs on; all of them where none is given.",
        apply: "rolling",
        example: "numa-node-0",
      },
    ),
  },
);

const memory = section(
  { title: "Memory", description: "How memory is taken.", planned: true },
  {
    // `hugepages` and `preferred` fail on hosts that are not configured for them.
    allocation: option(z.enum(["default", "hugepages"]).default("default"), {
      description: "Page size; hugepages have to be set aside on the machine first.",
      apply: "rolling",
    }),
    numaPolicy: option(z.enum(["default", "preferred", "bind", "interleave"]).default("default"), {
      description: "Which NUMA node's memory is used.",
      apply: "rolling",
    }),
  },
);

const disk = section(
  { title: "Disk", description: "How the disk is used.", planned: true },
  {
    type: option(z.enum(["nvme", "ssd", "hdd"]).default("ssd"), {
      description: "Kind of disk under the data directory; decides how much is written at a time.",
      apply: "rolling",
    }),
    directIo: option(z.boolean().default(false), {
      description: "Reads and writes bulk data (models, artifacts) past the page cache.",
      apply: "rolling",
    }),
    readAhead: option(size({ min: "4KB", max: "64MB" }).optional(), {
      description: "Read-ahead of bulk data; the system's own where none is given.",
      apply: "rolling",
      example: "2MB",
    }),
  },
);

export const resources = section(
  { title: "Resources", description: "Cores, memory and disk of a node." },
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
    planned: true,
  },
  {
    targetPercentage: option(z.int().min(10).max(1_000).default(75), {
      description: "Heap growth at which engines written in Go (etcd, Weaviate, Ollama) collect garbage (GOGC).",
      unit: "percent",
      apply: "rolling",
    }),
    maxPause: option(duration({ min: "1ms", max: "10s" }).default("10ms"), {
      description: "Pauses of the node longer than this are logged and counted.",
      apply: "hot",
    }),
    concurrentWorkers: option(z.int().min(1).max(256).default(4), {
      description: "Threads that collect the node's garbage beside its work.",
      unit: "threads",
      apply: "rolling",
    }),
  },
);
