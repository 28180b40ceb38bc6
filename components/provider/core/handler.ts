/** The interface that each resource type of the provider implements, through create-handler.ts. The gRPC side is in server.ts. */

/** The prefix of a preview line that announces that the update would be rejected. */
export const rejectionNotePrefix = "the update would currently be rejected: ";

/** Property values from the engine, with secrets unwrapped. */
export type Properties = Record<string, unknown>;

export interface CheckFailure {
  /** Pulumi shows it only if it is a top-level input, so the reason for a nested input must name its subject. */
  property: string;
  reason: string;
}

/** A change to a property. Paths use the engine's format, for example `config.monitoring.log_level`. */
export interface PropertyChange {
  path: string;
  kind: "add" | "delete" | "update" | "replace";
  /** True if the inputs differ, false if the live resource has drifted from the state. */
  input: boolean;
}

export interface DiffResult {
  changes: PropertyChange[];
  /** One line per planned action, shown under the resource in the preview. */
  notes: string[];
}

export interface Context {
  urn: string;
  /**
   * Logs a line under the resource, in both previews and updates. An info line that starts with `waiting` or `progress` is a
   * status message: Pulumi shows it at once, and omits it from the final diagnostics.
   */
  log: (severity: "info" | "warning", message: string) => Promise<void>;
  /** Aborted when the user cancels. */
  signal: AbortSignal;
  /** Whether the engine has shown in this run that the resource is in the state. A replacement is checked like a new resource. */
  recorded?: boolean;
  /** Random bytes for `completeInputs`. An update that follows a saved plan gets those of its preview. */
  randomSeed?: Uint8Array;
  /** Names of inputs that are still unknown. Only `check` and `completeInputs` can receive any. */
  unknowns?: ReadonlySet<string>;
}

export interface ReadResult {
  state: Properties;
  inputs: Properties;
}

/** Implements one resource type. Unknown inputs never reach it, except for `check`, where they are omitted. */
export interface Handler {
  /** Properties that are always secret, regardless of the inputs. */
  secrets: readonly string[];
  /** Properties that are only known after an update. */
  outputs: readonly string[];
  /** Inputs that cannot change in place: a new value replaces the resource. */
  replacing: readonly string[];
  /** Validates inputs before any change, including in previews. `olds` are the previous inputs, undefined for a new resource. */
  check?: (context: Context, olds: Properties | undefined, news: Properties) => Promise<CheckFailure[]>;
  /**
   * Returns provider-computed inputs, which are added to the program's and recorded with them. Called only if `check`
   * passes. Like `check`, it receives the known inputs and the previous inputs.
   */
  completeInputs?: (context: Context, olds: Properties | undefined, news: Properties) => Promise<Properties>;
  /** Compares the recorded state and the live resource with the new inputs. */
  diff: (context: Context, id: string, old: Properties, news: Properties) => Promise<DiffResult>;
  /**
   * Returns the outputs that a preview can already know, so that dependent resources are previewed in full. Unknown parts
   * are `unknownValue`. Without this method all outputs are unknown.
   */
  predictOutputs?: (old: Properties, news: Properties) => Properties;
  /** Lists what currently blocks creating the resource. Called in previews; a blocker may be gone by the update. */
  findBlockers?: (inputs: Properties) => Promise<string[]>;
  create: (context: Context, inputs: Properties) => Promise<{ id: string; state: Properties }>;
  /** Reads the live resource, or returns undefined if it does not exist. `old` is empty on an import. */
  read: (context: Context, id: string, old: Properties) => Promise<ReadResult | undefined>;
  update: (context: Context, id: string, old: Properties, news: Properties) => Promise<Properties>;
  delete: (context: Context, id: string, old: Properties) => Promise<void>;
  /** Replacements for a state-only preview. */
  byState?: Required<Pick<Handler, "check" | "completeInputs" | "diff">>;
}
