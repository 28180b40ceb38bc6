import type { WorkloadModule } from "../module.ts";

export const tasksModule: WorkloadModule = {
  system: "coordinator",
  load: async () => (await import("./index.ts")).createTasksWorkload,
  memoryProfile: "queue",
  apiTags: [{ name: "tasks", description: "Tasks that workers claim, run and complete" }],
  loadRestoreNotice: async () => ({
    prefix: (await import("./layout.ts")).claimPrefix,
    field: "claimed_tasks",
    describe: (count) =>
      `running tasks in the backup: ${count}; they may run twice if their workers do not renew their claims`,
  }),
};
