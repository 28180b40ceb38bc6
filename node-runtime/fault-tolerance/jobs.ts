/** The periodic jobs of fault tolerance, and the settings that schedule them. */
import type { FaultTolerance } from "./fault-tolerance.ts";
import type { Job } from "./job-runner.ts";
import { pointInterval } from "./performance.ts";

export function listJobs(faultTolerance: FaultTolerance): Job[] {
  const { healing, monitors, adapter } = faultTolerance;
  return [
    {
      name: "the node health check",
      interval: (settings) => (settings.features.self_healing ? settings.healing.monitoringInterval : null),
      run: async (signal) => {
        await healing.round(signal);
        if (!signal.aborted && faultTolerance.settings.healing.strategies.scaling) monitors.countGateways();
      },
    },
    {
      name: "learning from healing attempts",
      interval: ({ features, healing: { learning, learningInterval } }) =>
        features.self_healing && learning ? learningInterval : null,
      run: () => healing.outcomes.learn(),
    },
    {
      name: "the redundancy check",
      interval: ({ features, redundancy }) => (features.redundancy ? redundancy.updateInterval : null),
      runsOnReload: true,
      run: () => monitors.countCopies(),
    },
    {
      name: "performance tracking",
      interval: ({ features, trackingWindow }) =>
        features.performance_tracking ? pointInterval(trackingWindow) : null,
      run: () => {
        monitors.track();
      },
    },
    {
      name: "config adaptation",
      interval: ({ features, adaptationInterval }) => (features.config_adaptation ? adaptationInterval : null),
      run: () => {
        adapter.round(faultTolerance.takeStabilityFacts());
      },
    },
    {
      name: "saving the learned state",
      interval: ({ enabled, checkpointInterval }) => (enabled ? checkpointInterval : null),
      run: () => faultTolerance.saveCheckpoint(),
    },
  ];
}
