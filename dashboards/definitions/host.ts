/** The row for host metrics from the node exporter. */
import { units, type DashboardContext, type Row } from "../definition.ts";
import { timeSeries } from "../kit/panel-kinds.ts";
import { maximum, rate, sum, type Matchers } from "../kit/query.ts";
import { badFrom } from "../kit/thresholds.ts";

/** Excludes ephemeral file systems. */
const realFileSystems: Matchers = { fstype: "!~tmpfs|ramfs|overlay|squashfs|devtmpfs|fuse.*|nsfs" };
const realDevices: Matchers = { device: "!~lo|veth.*|docker.*|br-.*" };

export function hostRow({ metrics: { exporter }, select: { host }, alerts: { thresholds } }: DashboardContext): Row {
  const idle = sum(rate(host(exporter.machineCpu, { mode: "=idle" })), "instance");
  const all = sum(rate(host(exporter.machineCpu)), "instance");
  const traffic = (name: string): string => sum(rate(host(name, realDevices)), "instance");
  const disk = (name: string): string => maximum(host(name, realFileSystems), "instance", "device");
  return {
    title: "Host",
    panels: [
      timeSeries("Host CPU", {
        description: "CPU utilization across all cores.",
        unit: units.share,
        maximum: 1,
        width: 6,
        queries: [{ expression: `1 - ${idle} / ${all}`, legend: "{{instance}}" }],
        thresholds: badFrom(thresholds.cpuUsage),
        alerts: ["HighCpuUsage"],
      }),
      timeSeries("Host memory", {
        description: "Memory usage. Memory that can be reclaimed immediately counts as free.",
        unit: units.share,
        maximum: 1,
        width: 6,
        queries: [
          {
            expression: `1 - ${sum(host(exporter.machineMemoryFree), "instance")} / ${sum(host(exporter.machineMemory), "instance")}`,
            legend: "{{instance}}",
          },
        ],
        thresholds: badFrom(thresholds.memoryUsage),
        alerts: ["MachineMemory"],
      }),
      timeSeries("Host disks", {
        description: "Usage of each file system.",
        unit: units.share,
        maximum: 1,
        width: 6,
        queries: [
          {
            expression: `1 - ${disk(exporter.machineDiskFree)} / ${disk(exporter.machineDisk)}`,
            legend: "{{instance}} {{device}}",
          },
        ],
        thresholds: badFrom(thresholds.diskUsage),
        alerts: ["MachineDiskSpace"],
      }),
      timeSeries("Host network", {
        description: "Throughput of the host's network interfaces.",
        unit: units.bytesPerSecond,
        width: 6,
        queries: [
          { expression: traffic(exporter.machineNetworkReceived), legend: "{{instance}} received" },
          { expression: traffic(exporter.machineNetworkSent), legend: "{{instance}} sent" },
        ],
      }),
    ],
  };
}
