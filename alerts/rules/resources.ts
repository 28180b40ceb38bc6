/** Alerts for exhaustion of disk, memory, CPU, file descriptors and watches. */
import { parseSize } from "@quorumkit/schema";
import { decimal, percent } from "../promql.ts";
import { records } from "../recordings.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";

/** Returns the critical threshold: three quarters of the way from `warning` to full. */
export function criticalThreshold(warning: number, full = 1): number {
  return warning + (full - warning) * 0.75;
}

/** Fraction of the threshold above which predictions count. A nearly empty disk grows fast at first but does not fill up. */
const minUsageForPrediction = 0.75;

const maxOpenFilesRatio = 0.8;

const maxWatchesRatio = 0.8;

/** Excludes in-memory and overlay file systems. */
const realFilesystems = { fstype: { matchesNot: "tmpfs|ramfs|overlay|squashfs|nsfs|iso9660" } };

const gibibyte = 2 ** 30;

/** A file system is slightly smaller than its volume, so one above this share of `max` cannot grow any more. */
const maxSizeRatio = 0.95;

/** Returns the size in Gi to which the volumes should grow, as `pulumi up` computes it (volume-growth.ts of the provider). */
function advisedVolumeSize({ node, metrics, input }: RuleContext): string {
  if (input.volumeGrowth === undefined) return "";
  const { min, max, growthThreshold, scalingFactor } = input.volumeGrowth;
  // Gateways have no volume, and report the disk of their Kubernetes node.
  const members = { instance: { matchesNot: `${input.cluster ?? ".+"}-gateway-[0-9]+` } };
  const total = node(metrics.node.diskTotal, members);
  const isFull = `1 - ${node(metrics.node.diskFree, members)} / ${total} > ${decimal(growthThreshold / 100)}`;
  const growable = `(${total} < ${decimal(parseSize(max) * maxSizeRatio)} and ${isFull})`;
  const [least, most] = [min, max].map((size) => decimal(parseSize(size) / gibibyte));
  return `max by (cluster) (clamp(ceil(${growable} * ${decimal(scalingFactor)} / ${gibibyte}), ${least}, ${most}))`;
}

export function resourceAlerts(context: RuleContext) {
  const { node, service, recorded, metrics, input, window } = context;
  const { diskUsage, memoryUsage, cpuUsage } = input.thresholds;
  const { diskFree, memoryUsage: memory, memoryLimit, watches, watchLimit } = metrics.node;
  const { maximumFiles, openFiles } = metrics.process;
  const { machineDisk, machineDiskFree } = metrics.exporter;
  const disk = recorded(records.diskUsed);
  const used = recorded(records.memoryUsed);
  const when = input.parts.nodeExporter;
  const space = {
    for: "5m",
    summary: "The data disk of {{ $labels.instance }} is almost full",
    description: "The data disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full.",
  };
  return {
    "DiskSpace/warning": { ...space, expression: `${disk} > ${decimal(diskUsage)}` },
    "DiskSpace/critical": { ...space, expression: `${disk} > ${decimal(criticalThreshold(diskUsage))}` },
    "DiskFillingUp/warning": {
      expression: `${disk} > ${decimal(diskUsage * minUsageForPrediction)} and on (cluster, instance) predict_linear(${node(diskFree, {}, window("6h"))}, 86400) < 0`,
      for: "30m",
      summary: "The data disk of {{ $labels.instance }} is predicted to fill up within a day",
      description:
        "The data disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full. At the current rate, it will run out of space within 24 hours.",
    },
    "VolumeExpansionAdvised/warning": {
      expression: advisedVolumeSize(context),
      for: "5m",
      summary: "The data volumes of {{ $labels.cluster }} should be expanded",
      description:
        'The disk usage of a member exceeds autoscaling.vertical.storage.growth_threshold. Expand the volumes to about {{ $value | printf "%.0f" }}Gi.',
      when: input.volumeGrowth !== undefined,
    },
    "MemoryUsage/warning": {
      expression: `${used} > ${decimal(memoryUsage)}`,
      for: "5m",
      summary: "Node {{ $labels.instance }} is low on memory",
      description: "Node {{ $labels.instance }} is using {{ $value | humanizePercentage }} of its memory limit.",
    },
    "MemoryFillingUp/warning": {
      expression: `${used} > ${decimal(memoryUsage * minUsageForPrediction)} and on (cluster, instance) predict_linear(${node(memory, {}, window("1h"))}, 14400) > ${node(memoryLimit)}`,
      for: "30m",
      summary: "Node {{ $labels.instance }} is predicted to run out of memory within four hours",
      description:
        "Node {{ $labels.instance }} is using {{ $value | humanizePercentage }} of its memory limit. At the current rate, it will reach the limit within 4 hours.",
    },
    "OpenFiles/warning": {
      expression: `${node(openFiles)} / ${node(maximumFiles)} > ${maxOpenFilesRatio}`,
      for: "10m",
      summary: "Node {{ $labels.instance }} is running out of file descriptors",
      description:
        "Node {{ $labels.instance }} is using {{ $value | humanizePercentage }} of its file descriptor limit.",
    },
    "WatchesNearLimit/warning": {
      expression: `${node(watches)} / ${node(watchLimit)} > ${maxWatchesRatio}`,
      for: "5m",
      summary: "Node {{ $labels.instance }} is close to its watch limit",
      description:
        "Node {{ $labels.instance }} is using {{ $value | humanizePercentage }} of its watch limit. At 100%, new watches are rejected.",
    },
    "HighCpuUsage/warning": {
      expression: `${recorded(records.machineCpuUsed)} > ${decimal(cpuUsage)}`,
      for: "5m",
      keepFiringFor: "5m",
      summary: "CPU usage on host {{ $labels.instance }} is high",
      description: `CPU usage on host {{ $labels.instance }} is {{ $value | humanizePercentage }} (threshold ${percent(cpuUsage)}).`,
      when,
    },
    "MachineMemory/warning": {
      expression: `${recorded(records.machineMemoryUsed)} > ${decimal(memoryUsage)}`,
      for: "5m",
      summary: "Host {{ $labels.instance }} is low on memory",
      description: `Memory usage on host {{ $labels.instance }} is {{ $value | humanizePercentage }} (threshold ${percent(memoryUsage)}).`,
      when,
    },
    "MachineDiskSpace/warning": {
      expression: `1 - ${service("nodeExporter", machineDiskFree, realFilesystems)} / ${service("nodeExporter", machineDisk, realFilesystems)} > ${decimal(diskUsage)}`,
      for: "10m",
      summary: "A file system on host {{ $labels.instance }} is almost full",
      description: `{{ $labels.mountpoint }} on host {{ $labels.instance }} is {{ $value | humanizePercentage }} full (threshold ${percent(diskUsage)}).`,
      when,
    },
  } satisfies AlertDefinitions;
}
