import type { RouteClass, WorkloadRoutes } from "../routes.ts";

const writePath = "/api/v1/(?:documents(?:/batch|/delete)?|vectors)$";

const ingest: RouteClass = {
  kind: "write",
  upstream: "leader",
  retry: "unsent",
  // A node responds after it has embedded and indexed the whole batch.
  timeout: (spec) => spec.loadBalancer.timeouts.inference,
  maxBody: { size: (spec) => spec.vectors.writes.maxBody, path: writePath, description: "vectors.writes.max_body" },
};

export const routes: WorkloadRoutes = {
  table: {
    classes: { ingest, batch: { ...ingest, pool: "transfers" } },
    matches: [
      { methods: ["POST"], path: "/api/v1/documents/(?:batch|delete)$", class: "batch" },
      { methods: ["POST"], path: writePath, class: "ingest" },
    ],
  },
  untimed: ["/api/v1/documents/(batch|delete)"],
  openApiFile: "openapi-grape.json",
};
