import type { WorkloadRoutes } from "../routes.ts";

const writePath = "/api/v1/(?:documents(?:/batch|/delete)?|vectors)$";

export const routes: WorkloadRoutes = {
  table: {
    classes: {
      ingest: {
        kind: "write",
        upstream: "leader",
        retry: "unsent",
        // A node responds after it has embedded and indexed the whole batch.
        timeout: (spec) => spec.loadBalancer.timeouts.inference,
        maxBody: {
          size: (spec) => spec.vectors.writes.maxBody,
          path: writePath,
          description: "vectors.writes.max_body",
        },
      },
    },
    matches: [{ methods: ["POST"], path: writePath, class: "ingest" }],
  },
  untimed: ["/api/v1/documents/(batch|delete)"],
  openApiFile: "openapi-grape.json",
};
