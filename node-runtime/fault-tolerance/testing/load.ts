/** Load samples for the fault tolerance tests. */
import type { LoadSample } from "../../load/sampler.ts";

/** A lightly loaded node. */
export const quietLoad: LoadSample = {
  at: 0,
  requestsPerSecond: 10,
  errorShare: 0,
  latencyP50Milliseconds: null,
  latencyP95Milliseconds: null,
  commitsPerSecond: null,
  cpuShare: 0,
  rssBytes: 0,
  loopMeanDelayMilliseconds: 0,
  loopMaximumDelayMilliseconds: 0,
  counts: null,
};
