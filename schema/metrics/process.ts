/** The node's process metrics that rules and dashboards use. prom-client exports these and more. */
import { counter, gauge } from "./definition.ts";

/** These have the standard Prometheus client names and no system prefix. */
export const processMetrics = {
  residentMemory: gauge("process_resident_memory_bytes", "Memory of the process."),
  cpuSeconds: counter("process_cpu_seconds_total", "Processor time."),
  openFiles: gauge("process_open_fds", "Open files."),
  maximumFiles: gauge("process_max_fds", "Files that may be open."),
  startTime: gauge("process_start_time_seconds", "When the process started, in seconds since the epoch."),
  eventLoopLag: gauge("nodejs_eventloop_lag_p99_seconds", "99th percentile of the delay of the event loop."),
  heapUsed: gauge("nodejs_heap_size_used_bytes", "Heap in use."),
  garbageCollection: {
    name: "nodejs_gc_duration_seconds",
    type: "histogram",
    help: "Time of a garbage collection.",
    labels: ["kind"],
  },
} as const;
