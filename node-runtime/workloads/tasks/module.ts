import type { WorkloadModule } from "../module.ts";

export const tasksModule: WorkloadModule = {
  system: "coordinator",
  load: async () => (await import("./index.ts")).createTasksWorkload,
  apiTags: [{ name: "tasks", description: "Tasks that workers claim, run and complete" }],
};
