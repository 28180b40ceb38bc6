/** Alerts for exhaustion of disk, memory, CPU, file descriptors and watches. */
import { decimal, percent } from "../promql.ts";
import { records } from "../recordings.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";

/** Returns the critical threshold: three quarters of the way from `warning` to full. */
export function criticalThreshold(warning: number): number {
  return warning + (1 - warning) * 0.75;
}

/** Fraction of the threshold above which predictions count. A nearly empty disk grows fast at first but does not fill up. */
const minUsageForPrediction = 0.75;

const maxOpenFilesRatio = 0.8;

const maxWatchesRatio = 0.8;

/** Excludes in-memory and overlay file systems. */
const realFilesystems = { fstype: { matchesNot: "tmpfs|ramfs|overlay|squashfs|nsfs|iso9660" } };

export function resourceAlerts({ node, service, recorded, metrics, input, window }: RuleContext) {
  const { diskUsage, memoryUsage, cpuUsage } = input.thresholds;
  const { diskFree, memoryUsage: memory, memoryLimit, watches, watchLimit } = metrics.node;
  const { maximumFiles, openFiles } = metrics.process;
  const { machineDisk, machineDiskFree } = metrics.exporter;
  const disk = recorded(records.diskUsed);
  const used = recorded(records.memoryUsed);
  const when = input.parts.nodeExporter;
  const space = {
    for: "5m",
    summary: "The disk of {{ $labels.instance }} is running full",
    description: "{{ $value | humanizePercentage }} of the disk of the data of {{ $labels.instance }} is used.",
  };
  return {
    "DiskSpace/warning": { ...space, expression: `${disk} > ${decimal(diskUsage)}` },
    "DiskSpace/critical": { ...space, expression: `${disk} > ${decimal(criticalThreshold(diskUsage))}` },
    "DiskFillingUp/warning": {
      expression: `${disk} > ${decimal(diskUsage * minUsageForPrediction)} and on (cluster, instance) predict_linear(${node(diskFree, {}, window("6h"))}, 86400) < 0`,
      for: "30m",
      summary: "The disk of {{ $labels.instance }} will be full within a day",
      description:
        "{{ $value | humanizePercentage }} of the disk of the data of {{ $labels.instance }} is used; as it grows now, it is full within 24 hours.",
    },
    "MemoryUsage/warning": {
      expression: `${used} > ${decimal(memoryUsage)}`,
      for: "5m",
      summary: "Node {{ $labels.instance }} is short of memory",
      description: "Node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory that it may have.",
    },
    "MemoryFillingUp/warning": {
      expression: `${used} > ${decimal(memoryUsage * minUsageForPrediction)} and on (cluster, instance) predict_linear(${node(memory, {}, window("1h"))}, 14400) > ${node(memoryLimit)}`,
      for: "30m",
      summary: "Node {{ $labels.instance }} will run out of memory within hours",
      description:
        "Node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory that it may have; as it grows now, all of it within 4 hours.",
    },
    "OpenFiles/warning": {
      expression: `${node(openFiles)} / ${node(maximumFiles)} > ${maxOpenFilesRatio}`,
      for: "10m",
      summary: "Node {{ $labels.instance }} has many files open",
      description:
        "Node {{ $labels.instance }} has {{ $value | humanizePercentage }} of the files open that it may have.",
    },
    "WatchesNearLimit/warning": {
      expression: `${node(watches)} / ${node(watchLimit)} > ${maxWatchesRatio}`,
      for: "5m",
      summary: "Node {{ $labels.instance }} has many watches open",
      description:
        "Node {{ $labels.instance }} has {{ $value | humanizePercentage }} of the watches open that it allows; at 100% new ones are refused.",
    },
    "HighCpuUsage/warning": {
      expression: `${recorded(records.machineCpuUsed)} > ${decimal(cpuUsage)}`,
      for: "5m",
      keepFiringFor: "5m",
      summary: "The processors of {{ $labels.instance }} are busy",
      description: `The processors of machine {{ $labels.instance }} are {{ $value | humanizePercentage }} busy (limit ${percent(cpuUsage)}).`,
      when,
    },
    "MachineMemory/warning": {
      expression: `${recorded(records.machineMemoryUsed)} > ${decimal(memoryUsage)}`,
      for: "5m",
      summary: "Machine {{ $labels.instance }} is short of memory",
      description: `{{ $value | humanizePercentage }} of the memory of machine {{ $labels.instance }} is used (limit ${percent(memoryUsage)}).`,
      when,
    },
    "MachineDiskSpace/warning": {
      expression: `1 - ${service("nodeExporter", machineDiskFree, realFilesystems)} / ${service("nodeExporter", machineDisk, realFilesystems)} > ${decimal(diskUsage)}`,
      for: "10m",
      summary: "A disk of machine {{ $labels.instance }} is running full",
      description: `{{ $value | humanizePercentage }} of {{ $labels.mountpoint }} on machine {{ $labels.instance }} is used (limit ${percent(diskUsage)}).`,
      when,
    },
  } satisfies AlertDefinitions;
}
