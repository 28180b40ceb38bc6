/** Creates a handler from a resource's input schema and the steps that are specific to the resource. */
import type { z } from "zod";
import type { CheckFailure, Context, DiffResult, Handler, Properties, PropertyChange } from "./handler.ts";
import { checkInputs, diffValues, readInputs } from "./inputs.ts";

type Awaitable<Value> = Value | Promise<Value>;

/** Receives the previous inputs, which are undefined for a new resource, and those new inputs that are known. */
type CheckStep<Result> = (context: Context, olds: Properties | undefined, news: Properties) => Awaitable<Result>;

export interface DiffRequest<Inputs> {
  id: string;
  old: Properties;
  /** The inputs before parsing. */
  news: Properties;
  inputs: Inputs;
  /** The differences from the recorded inputs, down to individual options. */
  changes: PropertyChange[];
}

/** By default, the changes are those of the request. */
export interface Diff extends Partial<DiffResult> {
  /** The property to report as changed if no other has, because the live resource needs an update. */
  drift?: string | undefined;
}

type DiffStep<Inputs> = (context: Context, request: DiffRequest<Inputs>) => Awaitable<Diff>;

type SharedMembers = "secrets" | "outputs" | "replacing" | "predictOutputs" | "findBlockers" | "read" | "delete";

/** A state-only preview skips the steps whose names end in `Live`. The other preview steps must not contact the resource. */
export interface ResourceDefinition<Inputs> extends Partial<Pick<Handler, SharedMembers>> {
  /** Whether a change to an input causes an update. Default: true. */
  isCompared?: (name: string) => boolean;
  /** Default: validates the inputs with the schema. */
  check?: CheckStep<CheckFailure[]>;
  /** Runs after `check` has passed. */
  checkLive?: CheckStep<CheckFailure[]>;
  completeInputs?: CheckStep<Properties>;
  /** Runs instead of `completeInputs`. */
  completeInputsLive?: CheckStep<Properties>;
  diff?: DiffStep<Inputs>;
  /** Runs instead of `diff`. */
  diffLive?: DiffStep<Inputs>;
  getId: (inputs: Inputs) => string;
  /** Returns the state. Default: `update` with an empty old state. */
  create?: (context: Context, inputs: Inputs) => Awaitable<Properties>;
  /** Returns the state. Default: the inputs. */
  update?: (context: Context, inputs: Inputs, old: Properties) => Awaitable<Properties>;
}

/** By default, the resource exists only in the state: it cannot be imported, and deleting it has no effect. */
export function createHandler<Schema extends z.ZodObject>(
  schema: Schema,
  {
    replacing = [],
    isCompared = () => true,
    check = (_context, _olds, news) => checkInputs(schema, news),
    checkLive = () => [],
    completeInputs = () => ({}),
    completeInputsLive = completeInputs,
    diff = () => ({}),
    diffLive = diff,
    getId,
    update = (_context, inputs) => inputs,
    create = (context, inputs) => update(context, inputs, {}),
    ...shared
  }: ResourceDefinition<z.output<Schema>>,
): Handler {
  const compared = Object.keys(schema.shape).filter(isCompared);

  function toHandlerDiff(step: DiffStep<z.output<Schema>>): Handler["diff"] {
    return async (context, id, old, news) => {
      const inputs = readInputs(schema, news);
      const inputChanges = compared
        .flatMap((name) => diffValues(name, old[name], inputs[name]))
        .map((change): PropertyChange => (replacing.includes(change.path) ? { ...change, kind: "replace" } : change));
      const request = { id, old, news, inputs, changes: inputChanges };
      const { changes = inputChanges, notes = [], drift } = await step(context, request);
      if (changes.length > 0 || drift === undefined) return { changes, notes };
      return { changes: [{ path: drift, kind: "update", input: false }], notes };
    };
  }

  return {
    secrets: [],
    outputs: [],
    replacing,
    async check(context, olds, news) {
      const failures = await check(context, olds, news);
      return failures.length > 0 ? failures : checkLive(context, olds, news);
    },
    completeInputs: async (...args) => completeInputsLive(...args),
    diff: toHandlerDiff(diffLive),
    async create(context, news) {
      const inputs = readInputs(schema, news);
      return { id: getId(inputs), state: await create(context, inputs) };
    },
    read(_context, _id, old) {
      const parsed = schema.safeParse(old);
      // A refresh must keep a state that it cannot parse, or the next update would have nothing to compare with.
      const isImport = !parsed.success && Object.keys(old).length === 0;
      return Promise.resolve(isImport ? undefined : { inputs: parsed.data ?? old, state: old });
    },
    update: async (context, _id, old, news) => update(context, readInputs(schema, news), old),
    delete: () => Promise.resolve(),
    byState: {
      check: async (...args) => check(...args),
      completeInputs: async (...args) => completeInputs(...args),
      diff: toHandlerDiff(diff),
    },
    ...shared,
  };
}
