/** Types shared within the inference workload. A model server is called a backend. */
import type { WorkloadContext } from "../workload.ts";
import type { BackendClient } from "./proxy/backend-client.ts";
import type { InferenceSettings } from "./settings.ts";

/** What the components of the workload share. Each picks what it needs. */
export interface InferenceContext extends WorkloadContext {
  settings: () => InferenceSettings;
  client: BackendClient;
  fleet: Fleet;
}

/** `<node id>/<name>` of a backend. */
export type BackendId = string;

interface ExtraFields {
  /** The fields of a list entry that the gateway only passes on, such as `capabilities` or `max_model_len`. */
  extra?: Readonly<Record<string, unknown>>;
}

/** `openai`: an OpenAI-compatible server. It gets only inference requests under `/v1`, and its models are not managed. */
export type BackendApi = "ollama" | "openai";

/** Globs that restrict the models of a backend. */
export interface ModelGlobs {
  /** Empty for all models. */
  readonly include: readonly string[];
  readonly exclude: readonly string[];
}

export interface ModelCopy extends ExtraFields {
  /** As its backend spells it. Ollama's names include the tag: `llama3.2:latest`. */
  name: string;
  /** SHA-256 of its manifest, 64 hex digits; empty on an OpenAI-compatible backend. */
  digest: string;
  sizeBytes: number;
  /** As reported by Ollama (RFC 3339). */
  modifiedAt: string;
  /** As reported by Ollama: format, family, parameter_size, quantization_level. */
  details: Readonly<Record<string, unknown>>;
  /**
   * Set if the model's last change through the gateway produced this copy. All such copies have the same `build`, even if
   * their digests differ. `pulled`: the build came from its registry.
   */
  change?: { build: string; pulled: boolean };
  /** Null if the model is not in memory. */
  loaded: ({ sizeVramBytes: number; sizeBytes: number; expiresAt: string } & ExtraFields) | null;
}

/** A model with its load options. Ollama reloads a model if the load options change. */
export interface Runner {
  /** Its `modelKey`. */
  readonly model: string;
  /** For example `num_ctx=8192`; empty for the model's defaults. */
  readonly loadOptions: string;
}

/** A backend as its own node announces it to the others. */
export interface AnnouncedBackend {
  id: BackendId;
  nodeId: string;
  name: string;
  /** The URL that its own node uses. */
  url: string;
  api: BackendApi;
  /** `direct`: every node calls `url`. `node`: its node forwards requests, because it listens on loopback or needs a key. */
  via: "direct" | "node";
  /** API URL of its node, `http://host:port`. */
  nodeUrl: string;
  /** Priority tier; 1 is preferred. */
  tier: number;
  weight: number;
  maxConcurrent: number;
  /** Ollama version; null until the first response, and for other servers. */
  version: string | null;
  healthy: boolean;
  /** Why it is unhealthy, in one sentence; null if it is healthy. */
  reason: string | null;
  /** A recent crash of a managed Ollama or of one of its model runners, in one sentence. */
  crash?: string | undefined;
  /** When its node began to poll it, as long as no poll has listed its models. `models` says nothing until then. */
  unlistedSince?: number | undefined;
  /** Only those that pass `filter`. */
  models: readonly ModelCopy[];
  /** Copies that a change through the gateway has replaced or deleted. The fleet moves them here from `models`. */
  superseded?: readonly (ModelCopy & { deleted: boolean })[] | undefined;
  /** Undefined if it may hold any model. See `mayHold` in model-filter.ts. */
  filter?: ModelGlobs | undefined;
  /** False if the gateway must not add `stream_options`. */
  streamUsage?: boolean | undefined;
  /** The field in which the gateway adds its output limit; undefined for the default of its API. */
  outputLimitField?: "max_tokens" | "max_completion_tokens" | "none" | undefined;
  /** Whether it should run models on a GPU, according to its option or its history; undefined if that is unknown. */
  gpu?: boolean | undefined;
  /** Whether other nodes can fetch its models as p2p blocks. */
  offersBlocks: boolean;
  /** Inferred from requests by its node: whether a model is loading, and the load options of loaded models by digest. */
  runners?: { loading: boolean; loadOptions: Readonly<Record<string, string>> };
}

/** This node's view of a backend: its announcement, plus what this node has observed in requests. */
export interface Backend extends AnnouncedBackend {
  /** Whether it belongs to this node. */
  local: boolean;
  /** A draining backend gets no new requests. */
  draining: boolean;
  /** In-flight requests from this node. */
  inFlight: number;
  /** In-flight requests from all nodes, as last reported by its node; at least `inFlight`. */
  load: number;
  breaker: "closed" | "open" | "half-open";
}

/** Queued requests are served in this order. */
export type Priority = "high" | "normal" | "low";

export interface PlacementRequest extends Runner {
  /** ID of the HTTP request, used to look up the decision. */
  requestId: string;
  priority: Priority;
  /** Digest of the start of the conversation; undefined if there is no conversation. */
  prefix: string | undefined;
  /** Whether to fail rather than use a different build of the model, as embeddings require. */
  oneBuild: boolean;
  /** Whether it uses Ollama's own API, which OpenAI-compatible backends lack. */
  ollamaOnly: boolean;
  /** Backends that have already failed this request. */
  exclude: ReadonlySet<BackendId>;
  /** Milliseconds already spent waiting because a chosen backend was busy. Initially 0. */
  waited: number;
  /** Aborts when the client disconnects. Read only if the request is queued. */
  signal: AbortSignal;
}

/** The parts of a request that determine which backends can take it. */
export type SchedulingQuery = Pick<
  PlacementRequest,
  "model" | "loadOptions" | "prefix" | "exclude" | "oneBuild" | "ollamaOnly"
>;

/** The outcome of a request, as it reflects on the backend. */
export type Outcome =
  | { kind: "succeeded"; firstTokenMilliseconds: number | null }
  /** The connection failed, or the response timed out. */
  | { kind: "unreachable" }
  /** The connection closed after the request was sent. */
  | { kind: "dropped" }
  /** The backend reported that it cannot run the model. `loadError` is its redacted reason if the load failed. */
  | { kind: "model-failed"; loadError?: string }
  /** The backend returned an error that the request may have caused. */
  | { kind: "inconclusive" }
  /** The backend reported that its own queue is full. */
  | { kind: "overloaded" }
  /** The backend responded with 401 or 403. */
  | { kind: "denied"; status: number }
  /** The backend's node reported that it is at capacity. */
  | { kind: "busy" }
  /** The client disconnected or the request was invalid. Does not count for or against the backend. */
  | { kind: "neutral" };

/** A slot on a backend. It must be released exactly once. */
export interface Placement {
  backend: Backend;
  queueMilliseconds: number;
  /** Whether an Ollama must load the model first, as far as this node knows. */
  coldStart: boolean;
  /** Called for each chunk of a successful response. */
  recordChunk: () => void;
  release: (outcome: Outcome) => void;
}

/** Assigns a request to a backend, immediately or after queueing it. */
export interface Scheduler {
  /**
   * @throws UnknownModelError, NoBackendError, QueueFullError, QueueTimeoutError (scheduling/errors.ts), or the abort reason
   * of `signal`
   */
  schedule(request: PlacementRequest): Promise<Placement>;
  /** Returns whether a request would get a slot now, could wait for one, or would be rejected. */
  availability(query: SchedulingQuery): "now" | "later" | "never";
  /** Takes one retry from the retry budget. Returns false if the budget is exhausted. */
  tryAcquireRetry(): boolean;
  readonly queued: number;
}

/** All backends of the cluster. */
export interface Fleet {
  /** Sorted by ID. */
  list(): readonly Backend[];
  find(id: BackendId): Backend | undefined;
  /** Returns the tagged model names, sorted. */
  models(): readonly string[];
  /** Returns the backends that have a model, regardless of their state. */
  holders(model: string): readonly Backend[];
  /** Returns a copy of the served build; undefined if no backend has the model. */
  served(model: string): ModelCopy | undefined;
  /** Returns whether a model that no backend is known to have can be reported as missing. */
  isCatalogComplete(): boolean;
  /** Polls a local backend now, for example after a pull, and announces any changes. */
  refresh(name: string): Promise<void>;
  /**
   * Subscribes to changes of any of the above.
   * @returns an unsubscribe function
   */
  onChange(listener: () => void): () => void;
}
