import type { RouteClass, WorkloadRoutes } from "../routes.ts";

const contentPath = "/(?:v2|api/v1/artifacts)/";

/** Any node can continue an upload, but only the one that received the earlier chunks has their running digest. */
const write: RouteClass = {
  kind: "write",
  upstream: "leader",
  retry: "unsent",
  streaming: "both",
  // The last request of an upload may have to read the whole blob again.
  timeout: (spec) => spec.loadBalancer.timeouts.inference,
  maxBody: {
    size: (spec) => spec.artifacts.maxArtifactSize,
    path: contentPath,
    description: "artifacts.max_artifact_size",
  },
};

/** containerd retries a 429 at once, and gives up after five attempts. */
const pull: RouteClass = {
  kind: "read",
  upstream: "any",
  retry: "idempotent",
  streaming: "response",
  rateLimit: "delayed",
};

/** Requests for manifests and names, which transfer no blob. */
const metadataPath =
  "/(?:v2/(?:_catalog|token|.+/(?:manifests|tags|referrers)/[^/]+)?$|api/v1/artifacts/.+/-/(?:tags|versions|retention|images|deleted))";

/** The OCI specification has no codes for server errors. Docker's clients know `UNAVAILABLE` and `UNKNOWN`. */
const errorCodes: Readonly<Record<number, string>> = {
  401: "UNAUTHORIZED",
  403: "DENIED",
  413: "SIZE_INVALID",
  429: "TOOMANYREQUESTS",
  500: "UNKNOWN",
};

function formatError(status: number, message: string): object {
  return { errors: [{ code: errorCodes[status] ?? (status < 500 ? "UNSUPPORTED" : "UNAVAILABLE"), message }] };
}

export const routes: WorkloadRoutes = {
  table: {
    classes: {
      upload: { ...write, pool: "transfers" },
      // A second attempt would fail its own precondition, or find that its upload no longer exists.
      put: { ...write, pool: "transfers", retry: "never" },
      publish: { ...write, retry: "never" },
      download: { ...pull, pool: "transfers", largeResponses: true },
      lookup: pull,
    },
    matches: [
      { methods: ["PUT"], path: metadataPath, class: "publish" },
      { methods: ["GET"], path: metadataPath, class: "lookup" },
      { methods: ["HEAD"], path: contentPath, class: "lookup" },
      { methods: ["PUT"], path: contentPath, class: "put" },
      { methods: ["POST", "PATCH"], path: contentPath, class: "upload" },
      { methods: ["GET"], path: contentPath, class: "download" },
    ],
  },
  errorDocument: { path: "/v2/", format: formatError },
  untimed: ["/v2/:name/blobs/.*", "/api/v1/artifacts/:name(/-/(uploads/:id|blobs/:digest))?", "/api/v1/artifacts/-/.*"],
  forwarded: ["/api/v1/artifacts/-/blocks/.*"],
  openApiFile: "openapi-maif.json",
};
