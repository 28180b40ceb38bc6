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
      // Since format 3, a task has a prefix instead of the ID.
      formatValue: (key, value) => value.replace(/^\d\{/, `{"id":"${key.slice(key.lastIndexOf("/") + 1)}",`),
    },
  ],
  datasets: [],
  drillOptions: {},
};
