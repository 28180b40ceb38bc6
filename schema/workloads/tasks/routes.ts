import type { WorkloadRoutes } from "../routes.ts";

const tasksPath = "/api/(?:v1/)?tasks";
const write = { kind: "write", upstream: "leader", retry: "unsent" } as const;

export const table: NonNullable<WorkloadRoutes["table"]> = {
  classes: {
    claim: { ...write, pool: "longPolls" },
    // A rejected heartbeat or result would make the task run again, which adds to the load.
    report: { ...write, rateLimit: "exempt" },
  },
  matches: [
    { methods: ["POST"], path: `${tasksPath}/claim$`, class: "claim" },
    { methods: ["POST"], path: `${tasksPath}/[^/]+/(?:heartbeat|complete|fail|release)$`, class: "report" },
  ],
};
