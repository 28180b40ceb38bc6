import type { RouteClass, WorkloadRoutes } from "../routes.ts";

/** Of the Qdrant API. */
const points = "/collections/[^/]+/points";

const writePath = "/api/v1/(?:documents(?:/batch|/delete|/update)?|vectors)$";

export function formatQdrantError(_status: number, detail: string): Record<string, unknown> {
  return { status: { error: detail }, time: 0 };
}

const ingest: RouteClass = {
  kind: "write",
  upstream: "leader",
  retry: "unsent",
  // A node responds after it has embedded and indexed the whole batch.
  timeout: (spec) => spec.loadBalancer.timeouts.inference,
  maxBody: {
    size: (spec) => spec.vectors.writes.maxBody,
    path: `(?:${writePath}|${points}$)`,
    description: "vectors.writes.max_body",
  },
};

const importPath = "/api/v1/collections/[^/]+/import$";

const transfer = {
  pool: "transfers",
  timeout: (spec) => spec.loadBalancer.timeouts.inference,
} satisfies Partial<RouteClass>;

export const routes: WorkloadRoutes = {
  table: {
    classes: {
      ingest,
      batch: { ...ingest, pool: "transfers" },
      query: { kind: "read", upstream: "any", retry: "idempotent" },
      export: { ...transfer, kind: "read", upstream: "any", retry: "idempotent", streaming: "response" },
      import: {
        ...transfer,
        kind: "write",
        upstream: "leader",
        retry: "never",
        streaming: "both",
        // The node enforces its capacity while it reads the body.
        maxBody: { size: () => "0B", path: importPath },
      },
    },
    matches: [
      { methods: ["POST"], path: "/api/v1/documents/(?:batch|delete|update)$", class: "batch" },
      { methods: ["POST"], path: writePath, class: "ingest" },
      { methods: ["POST"], path: "/api/v1/documents/(?:list|count)$", class: "query" },
      { methods: ["GET"], path: "/api/v1/collections/[^/]+/export$", class: "export" },
      { methods: ["PUT"], path: importPath, class: "import" },
      { methods: ["PUT"], path: `${points}(?:/payload)?$`, class: "batch" },
      { methods: ["POST"], path: `${points}/(?:delete|payload(?:/delete|/clear)?)$`, class: "batch" },
      { methods: ["POST"], path: `${points}(?:/scroll|/count)?$`, class: "query" },
      { methods: ["POST"], path: `${points}/(?:query|search)(?:/batch|/groups)?$`, class: "search" },
    ],
  },
  errorDocument: { path: "/(?:collections|aliases)", format: formatQdrantError },
  untimed: [
    "/api/v1/documents/(batch|delete|update)",
    "/api/v1/collections/:name/(export|import)",
    "/collections/:name/points(/delete|/scroll|/payload.*)?",
  ],
  openApiFile: "openapi-grape.json",
};
