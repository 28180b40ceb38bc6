import type { WorkloadData } from "../data.ts";

export const data: WorkloadData = {
  keyspaces: [
    {
      prefix: "tasks/",
      backup: true,
      replication: "standby",
      // Indexes, counts and the log are derived. Only retention deletes a task; a cancellation updates it.
      isClientWrite: (key, value) =>
        /^tasks\/(?:task|state)\//.test(key) ? value !== null : /^tasks\/(?:policy|schedule)\//.test(key),
    },
  ],
  datasets: [],
  drillOptions: {},
};
