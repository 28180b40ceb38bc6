import type { ClusterSpec } from "../../cluster-spec.ts";
import type { WorkloadRoutes } from "../routes.ts";

const contentPath = "/(?:v2|api/v1/artifacts)/";

/** The last request of an upload may have to read the whole blob again. */
const timeout = (spec: ClusterSpec): string => spec.loadBalancer.timeouts.inference;

export const routes: WorkloadRoutes = {
  table: {
    classes: {
      // Any node can continue an upload, but only the one that received the earlier chunks has their running digest.
      upload: {
        kind: "write",
        upstream: "leader",
        retry: "unsent",
        streaming: "both",
        timeout,
        maxBody: {
          size: (spec) => spec.artifacts.maxArtifactSize,
          path: contentPath,
          description: "artifacts.max_artifact_size",
        },
      },
      download: { kind: "read", upstream: "any", retry: "idempotent", streaming: "response" },
    },
    matches: [
      { methods: ["POST", "PUT", "PATCH"], path: contentPath, class: "upload" },
      { methods: ["GET", "HEAD"], path: contentPath, class: "download" },
    ],
  },
  untimed: ["/v2/:name/blobs/.*", "/api/v1/artifacts/:name(/-/(uploads/:id|blobs/:digest))?", "/api/v1/artifacts/-/.*"],
  forwarded: ["/api/v1/artifacts/-/blocks/.*"],
  openApiFile: "openapi-maif.json",
};
