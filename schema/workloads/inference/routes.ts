import type { ClusterSpec } from "../../cluster-spec.ts";
import type { WorkloadRoutes } from "../routes.ts";

/** OpenAI's and Anthropic's APIs, and the operations of Ollama's API that any node forwards to a model server. */
const modelPath = "/(?:v1/|api/(?:generate|chat|embed|embeddings|show|pull|push|create|copy|delete)(?:/|$))";
const blobsPath = "/api/blobs/";

const methods = ["POST", "DELETE", "HEAD"] as const;

/** Any node can run a model, and streams its output. */
const streamed = {
  kind: "inference",
  upstream: "any",
  pool: "streams",
  streaming: "response",
  timeout: (spec: ClusterSpec): string => spec.loadBalancer.timeouts.inference,
} as const;

export const routes: WorkloadRoutes = {
  table: {
    // A node's response is final: the node has already tried other model servers, and its response specifies when to retry.
    classes: {
      inference: {
        ...streamed,
        retry: "unsent",
        maxBody: {
          size: (spec) => spec.inference.limits.maxBody,
          path: modelPath,
          description: "inference.limits.max_body",
        },
      },
      // A model layer is too large to buffer.
      blobs: {
        ...streamed,
        retry: "unsent",
        pool: "transfers",
        streaming: "both",
        maxBody: { size: (spec) => spec.storage.maxSize, path: blobsPath, description: "storage.max_size for blobs" },
      },
    },
    matches: [
      { methods, path: blobsPath, class: "blobs" },
      { path: "/v1/", class: "inference" },
      { methods, path: modelPath, class: "inference" },
    ],
  },
  // `load_balancer.timeouts.inference` is an option of every system.
  globalTable: {
    classes: { inference: { ...streamed, retry: "idempotent" } },
    matches: [{ methods: ["POST"], path: "/api/(?:v1/)?(?:generate|chat|inference)(?:/|$)", class: "inference" }],
  },
  // Ollama's clients expect a string, OpenAI's an object.
  errorField: { path: "/v1/", open: `{"message":`, close: `,"type":"load_balancer_error","param":null,"code":null}` },
  untimed: [
    "/api/(v1/)?(generate|chat|embed|embeddings|pull|push|create|copy|blobs/.*)",
    "/v1/((chat/)?completions|embeddings|responses(/compact)?|messages(/count_tokens)?|audio/.*|images/.*|rerank|systemone)",
  ],
  forwarded: ["/api/v1/inference/backends/[^/]+/forward/.*"],
  openApiFile: "openapi-ollamamax.json",
};
