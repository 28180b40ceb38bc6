/** What a resource of the provider has to be able to do. The gRPC side is in server.ts. */

/** So begins the line of a preview that says what an update would refuse. */
export const refusalNote = "as it is now this will be refused: ";

/** Property values as the engine has them, secrets already unwrapped. */
export type Properties = Record<string, unknown>;

/** A property that can't have the value it was given. */
export interface CheckFailure {
  /** Pulumi shows it only if it is a top-level input, so the reason for a nested one has to name its subject. */
  property: string;
  reason: string;
}

/** How a property will change. Paths are those of the engine, for example `config.monitoring.log_level`. */
export interface PropertyChange {
  path: string;
  kind: "add" | "delete" | "update" | "replace";
  /** True where the inputs differ, false where the world no longer is as recorded. */
  input: boolean;
}

/** What an update would do. */
export interface Difference {
  changes: PropertyChange[];
  /** One line for each thing that will happen, shown under the resource in the preview. */
  notes: string[];
}

/** What a handler is told beside the properties. */
export interface Context {
  urn: string;
  /** Writes a line under the resource, in previews and updates alike. */
  log: (severity: "info" | "warning", message: string) => Promise<void>;
  /** Aborted when the user cancels. */
  signal: AbortSignal;
  /** Whether the state has the resource, as the engine has shown in this run: one that is replaced is checked like a new one. */
  recorded?: boolean;
  /** Names of inputs that aren't known yet. There are some only where `check` and `complete` are asked. */
  unknowns?: ReadonlySet<string>;
}

/** A resource as it was found. */
export interface Found {
  state: Properties;
  inputs: Properties;
}

/** What a preview asks of a handler. */
export interface Previews extends Pick<Handler, "complete" | "diff"> {
  check: NonNullable<Handler["check"]>;
}

/** One kind of resource. Unknown inputs never reach it, but for `check`, where they are left out. */
export interface Handler {
  /** Properties that are secret whatever their inputs were. */
  secrets: readonly string[];
  /** Properties that are known after an update only. */
  outputs: readonly string[];
  /** Inputs that can't change in place: another value is another resource. */
  replacing: readonly string[];
  /** Refuses inputs before anything happens, in previews too. `olds` are the last inputs, undefined for a new resource. */
  check?: (context: Context, olds: Properties | undefined, news: Properties) => Promise<CheckFailure[]>;
  /**
   * Inputs that the provider decides, added to those of the program and recorded with them; asked when `check` has nothing
   * against the others. Like `check` it sees known inputs only, and gets the last ones.
   */
  complete?: (context: Context, olds: Properties | undefined, news: Properties) => Promise<Properties>;
  /** Compares what is recorded, and what is really there, with new inputs. */
  diff: (context: Context, id: string, old: Properties, news: Properties) => Promise<Difference>;
  /**
   * Outputs of an update that a preview can know already, so that what depends on them is previewed in full; parts that
   * it can't know are `unknownValue`. Without it all outputs are unknown.
   */
  foresee?: (old: Properties, news: Properties) => Properties;
  /** What is in the way of a new resource as things are now. Previews ask: by the time of the update it may be gone. */
  hindrances?: (inputs: Properties) => Promise<string[]>;
  create: (context: Context, inputs: Properties) => Promise<{ id: string; state: Properties }>;
  /** Looks at what is there; `old` is empty on an import. Undefined where there is nothing. */
  read: (context: Context, id: string, old: Properties) => Promise<Found | undefined>;
  update: (context: Context, id: string, old: Properties, news: Properties) => Promise<Properties>;
  delete: (context: Context, id: string, old: Properties) => Promise<void>;
  /** The same for a preview that looks at nothing but the state. Without it the handler never looks at more. */
  byState?: Previews;
}
