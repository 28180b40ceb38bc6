/** What the parts of the workload say to each other. A model server is called a backend. */

/** `<node id>/<name>` of a backend. */
export type BackendId = string;

/** A model that a backend has. */
export interface ModelCopy {
  /** With its tag: `llama3.2:latest`. */
  name: string;
  /** SHA-256 of its manifest, 64 hex digits. */
  digest: string;
  sizeBytes: number;
  /** As Ollama says it (RFC 3339). */
  modifiedAt: string;
  /** As Ollama says it: format, family, parameter_size, quantization_level. */
  details: Readonly<Record<string, unknown>>;
  /** Null while it isn't in memory. */
  loaded: { sizeVramBytes: number; sizeBytes: number; expiresAt: string } | null;
}

/** A model as Ollama runs it: with other load options it is loaded anew. */
export interface Runner {
  /** Its `modelKey`. */
  readonly model: string;
  /** Such as `num_ctx=8192`; empty for the model's own. */
  readonly loadOptions: string;
}

/** A backend as its own node announces it to the others. */
export interface AnnouncedBackend {
  id: BackendId;
  nodeId: string;
  name: string;
  /** Where its node reaches it. */
  url: string;
  /** `direct`: every node calls `url` itself. `node`: it listens on a loopback address, so its node passes requests on. */
  via: "direct" | "node";
  /** The API of its node, `http://host:port`. */
  nodeUrl: string;
  weight: number;
  maxConcurrent: number;
  /** Version of Ollama; null until it has answered. */
  version: string | null;
  healthy: boolean;
  /** Why it isn't, in one sentence; null while it is. */
  reason: string | null;
  models: readonly ModelCopy[];
  /** Whether copies of its models can be given to other nodes as blocks. */
  offersBlocks: boolean;
  /** What its node can tell from requests: whether it loads a model, and the load options of those in memory by digest. */
  runners?: { loading: boolean; loadOptions: Readonly<Record<string, string>> };
}

/** A backend as this node sees it now: announced, and what this node has learnt by calling it. */
export interface Backend extends AnnouncedBackend {
  /** Whether it is one of this node's own. */
  local: boolean;
  /** Somebody drains it: it gets no further requests. */
  draining: boolean;
  /** Requests of this node that it works on. */
  inFlight: number;
  /** Requests of all nodes that it works on, as its node said last; at least `inFlight`. */
  load: number;
  /** Time to the first token, exponentially weighted, in milliseconds; null before the first answer. */
  latencyMilliseconds: number | null;
  breaker: "closed" | "open" | "half-open";
  /** Share of its weight that it gets after coming back: 0 to 1. */
  warmth: number;
}

/** Requests wait in this order. */
export type Priority = "high" | "normal" | "low";

/** What is asked of the scheduler. */
export interface PlacementRequest extends Runner {
  /** Of the HTTP request; the decision is found again by it. */
  requestId: string;
  priority: Priority;
  /** Digest of how the conversation begins; undefined where there is no conversation. */
  prefix: string | undefined;
  /** Whether no answer is better than one of another build, as with embeddings. */
  oneBuild: boolean;
  /** Backends that have failed this request already. */
  exclude: ReadonlySet<BackendId>;
  /** Milliseconds that it has waited in vain before: a backend that was taken turned out to be busy. 0 at first. */
  waited: number;
  /** Aborts when the client has gone; read only where the request has to wait. */
  signal: AbortSignal;
}

/** Why a backend was or wasn't taken. */
export interface Candidate {
  backend: BackendId;
  /** Higher is better; null where it was out of the question. */
  score: number | null;
  /** Parts of the score, by name; empty where there is none. */
  parts: Readonly<Record<string, number>>;
  /** Why it was out of the question, in a few words; null where it wasn't. */
  excluded: string | null;
}

/** A decision of the scheduler, to be explained. */
export interface Decision {
  requestId: string;
  /** Milliseconds since the epoch. */
  at: number;
  model: string;
  policy: string;
  priority: Priority;
  chosen: BackendId | null;
  queueMilliseconds: number;
  candidates: readonly Candidate[];
}

/** Which decisions are asked for; what is left out narrows nothing. */
export interface WantedDecisions {
  requestId?: string | undefined;
  mayUse?: (model: string) => boolean;
  limit?: number;
}

/** How a request on a backend ended, as far as it says something about the backend. */
export type Outcome =
  | { kind: "answered"; firstTokenMilliseconds: number | null }
  /** There was no connection, or no answer in time. */
  | { kind: "unreachable" }
  /** The connection ended after the request was sent. */
  | { kind: "dropped" }
  /** It said that the model can't be run. */
  | { kind: "model-failed" }
  /** It answered with an error that may as well be the request's. */
  | { kind: "doubtful" }
  /** It said that its own queue is full. */
  | { kind: "overloaded" }
  /** Its node says that it has as much as it can do. */
  | { kind: "busy" }
  /** The client went away, or the request itself was wrong: says nothing about the backend. */
  | { kind: "neutral" };

/** A place on a backend. It has to be given back exactly once. */
export interface Placement {
  backend: Backend;
  queueMilliseconds: number;
  /** Told of each part of a good answer. */
  heard: () => void;
  release: (outcome: Outcome) => void;
}

/** Finds a place for a request, at once or after it has waited. */
export interface Scheduler {
  /**
   * @throws UnknownModelError, NoBackendError, QueueFullError, QueueTimeoutError (scheduling/errors.ts); what `signal`
   * aborts with
   */
  place(request: PlacementRequest): Promise<Placement>;
  /** Whether the retry budget allows one more; counts it if so. */
  mayRetry(): boolean;
  /** What would be decided now; nothing is counted. */
  explain(request: Pick<PlacementRequest, "model" | "prefix" | "priority">): Decision;
  /** The latest decisions, newest first. */
  decisions(wanted?: WantedDecisions): readonly Decision[];
  readonly queued: number;
}

/** All backends of the cluster. */
export interface Fleet {
  /** By id, sorted. */
  list(): readonly Backend[];
  find(id: BackendId): Backend | undefined;
  /** Names of models, with their tags, sorted. */
  models(): readonly string[];
  /** Those that have a model, whatever their state. */
  holders(model: string): readonly Backend[];
  /** A copy of the build that is served; undefined where nobody has the model. */
  served(model: string): ModelCopy | undefined;
  /** Asks a backend of this node at once, as after a pull; announces what changed. */
  refresh(name: string): Promise<void>;
  /** Told after every change of anything above. @returns what ends it */
  onChange(listener: () => void): () => void;
}
