/** The types of the responses that the workloads' panels read. The browser never loads this file. */
import type { z } from "zod";
import type { repository } from "../../workloads/artifacts/routes/names.ts";
import type { versionResponse } from "../../workloads/artifacts/routes/schemas.ts";
import type * as inference from "../../workloads/inference/routes.ts";
import type { maintenanceResponse, operationsResponse } from "../../workloads/tasks/operation-routes.ts";
import type { listResponse, statsResponse } from "../../workloads/tasks/task-routes.ts";
import type { collectionResponse } from "../../workloads/vectors/routes/collections.ts";
import type { documentResponses } from "../../workloads/vectors/routes/common.ts";

export type Tasks = z.output<typeof listResponse>;
export type Task = Tasks["tasks"][number];
export type Operations = z.output<typeof operationsResponse>;

export type Backends = z.output<typeof inference.backendsResponse>;
export type Backend = Backends["backends"][number];
export type Models = z.output<typeof inference.modelsResponse>;
export type Model = Models["models"][number];
export type InferenceStats = z.output<typeof inference.statsResponse>;

export interface SearchResults {
  mode: string;
  results: (z.output<typeof documentResponses.metadata> & { score: number })[];
}

export type Repository = z.output<typeof repository>;
export type ArtifactVersion = z.output<typeof versionResponse>;

/** The `activity` of the detailed health. Its schema allows any fields, because each workload has different ones. */
export type Activity = Partial<TasksActivity & VectorsActivity & ArtifactsActivity>;

export interface TasksActivity extends Pick<z.output<typeof statsResponse>, "queue"> {
  counts: Record<string, number>;
  maintenance: Pick<z.output<typeof maintenanceResponse>, "enabled" | "since" | "reason">;
}

export interface VectorsActivity {
  documents: number;
  index_memory_bytes: number;
  index_memory_limit_bytes: number;
  collection_count: number;
  collections: z.output<typeof collectionResponse>[];
}

type ArtifactsActivity = Record<"repositories" | "blobs" | "stored_bytes" | "uploads", number>;
