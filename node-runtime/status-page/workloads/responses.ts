/** The types of the responses that the workloads' panels read. The browser never loads this file. */
import type { z } from "zod";
import type { deletedResponse, imageResponse } from "../../workloads/artifacts/routes/image-lists.ts";
import type { repository } from "../../workloads/artifacts/routes/names.ts";
import type { versionResponse } from "../../workloads/artifacts/routes/schemas.ts";
import type * as inference from "../../workloads/inference/routes.ts";
import type { bulkListResponse } from "../../workloads/tasks/bulk/bulk-routes.ts";
import type { maintenanceResponse, operationsResponse } from "../../workloads/tasks/operation-routes.ts";
import type { taskResponse } from "../../workloads/tasks/route-common.ts";
import type { schedulesResponse } from "../../workloads/tasks/schedules/schedule-routes.ts";
import type { listResponse, statsResponse } from "../../workloads/tasks/task-routes.ts";
import type { typesResponse } from "../../workloads/tasks/types/type-routes.ts";
import type { collectionResponse } from "../../workloads/vectors/routes/collections.ts";
import type { documentResponses } from "../../workloads/vectors/routes/common.ts";

export type Task = z.output<typeof listResponse>["tasks"][number];
export type TaskDetails = z.output<typeof taskResponse>;
export type Operation = z.output<typeof operationsResponse>["operations"][number];
export type TaskType = z.output<typeof typesResponse>["types"][number];
export type BulkOperation = z.output<typeof bulkListResponse>["operations"][number];
export type Schedule = z.output<typeof schedulesResponse>["schedules"][number];

export interface BulkRetry {
  retried: number;
  skipped: number;
  next_cursor: string | null;
}

export type Backends = z.output<typeof inference.backendsResponse>;
export type Backend = Backends["backends"][number];
export type Models = z.output<typeof inference.modelsResponse>;
export type Model = Models["models"][number];
export type InferenceStats = z.output<typeof inference.statsResponse>;

export type Collection = z.output<typeof collectionResponse>;
export type VectorDocument = z.output<typeof documentResponses.metadata>;

export interface SearchResults {
  mode: string;
  results: (VectorDocument & { score: number })[];
}

export type Repository = z.output<typeof repository>;
export type ArtifactVersion = z.output<typeof versionResponse>;
export type ArtifactImage = z.output<typeof imageResponse>;
export type DeletedArtifact = z.output<typeof deletedResponse>;

export interface ArtifactTag {
  tag: string;
  version: number;
}

/** The `activity` of the detailed health. Its schema allows any fields, because each workload has different ones. */
export type Activity = Partial<TasksActivity & VectorsActivity & ArtifactsActivity>;

export interface TasksActivity extends Pick<z.output<typeof statsResponse>, "queue"> {
  maintenance: Pick<z.output<typeof maintenanceResponse>, "enabled" | "since" | "reason">;
}

export interface VectorsActivity {
  documents: number;
  index_memory_bytes: number;
  index_memory_limit_bytes: number;
  collection_count: number;
  collections: Collection[];
}

type ArtifactsActivity = Record<"repositories" | "blobs" | "stored_bytes" | "uploads", number>;
