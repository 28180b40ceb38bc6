/** The node's process metrics that rules and dashboards use. prom-client exports these and more. */
import { counter, gauge } from "./definition.ts";

/** These have the standard Prometheus client names and no system prefix. */
export const processMetrics = {
  residentMemory: gauge("process_resident_memory_bytes", "Resident memory of the process."),
  cpuSeconds: counter("process_cpu_seconds_total", "CPU time of the process."),
  openFiles: gauge("process_open_fds", "Open file descriptors."),
  maximumFiles: gauge("process_max_fds", "Maximum number of open file descriptors."),
  startTime: gauge("process_start_time_seconds", "Unix time at which the process started."),
  eventLoopLag: gauge("nodejs_eventloop_lag_p99_seconds", "99th percentile of the event loop lag."),
  heapUsed: gauge("nodejs_heap_size_used_bytes", "Used size of the JavaScript heap."),
  garbageCollection: {
    name: "nodejs_gc_duration_seconds",
    type: "histogram",
    help: "Duration of garbage collections.",
    labels: ["kind"],
  },
} as const;
