/** Exposes the effect of changed options as a resource property, so that it appears in every preview format. */
import { type Change, listChanges, nodeConfigSchema, strongestApply } from "@quorumkit/schema";
import type { Context, Handler, Properties, PropertyChange } from "../core/handler.ts";
import { effectOf } from "./decide.ts";
import { configOf, hasConfig, recordedConfig } from "./inputs.ts";

/** The property exists only in the update that changes something, and is removed in the next. */
export const changeNotes = "onChange";

/** Returns the effect of each changed option, by its config-file name. `effect` receives whether all changes are hot. */
export function completeOnChange(
  { unknowns }: Pick<Context, "unknowns">,
  olds: Properties | undefined,
  news: Properties,
  effect: (change: Change, hot: boolean) => string,
): Properties {
  // Without its secrets, the config would appear to have lost options.
  if (unknowns?.has("secretConfig") === true) return {};
  const recorded = recordedConfig(olds);
  if (recorded === undefined || !hasConfig(news)) return {};
  const changes = listChanges(nodeConfigSchema, recorded, configOf(news));
  if (changes.length === 0) return {};
  const hot = strongestApply(changes) === "hot";
  return { [changeNotes]: Object.fromEntries(changes.map((change) => [change.path, effect(change, hot)])) };
}

/** `completeOnChange` for a node that its own resource reloads or restarts. */
export const completeNode: NonNullable<Handler["complete"]> = (context, olds, news) =>
  Promise.resolve(completeOnChange(context, olds, news, (change, hot) => effectOf(change, hot ? "reload" : "restart")));

/**
 * Like `withOnChange`, for a node that its own resource starts, which a new runtime restarts. `getRuntimeOutputs` returns
 * the outputs that identify the runtime.
 */
export function withRuntime(
  diff: Handler["diff"],
  runtimeOf: (news: Properties) => Promise<Properties>,
): Handler["diff"] {
  const compare = withOnChange(diff);
  return async (context, id, old, news) => {
    const { changes, notes } = await compare(context, id, old, news);
    const other = Object.entries(await runtimeOf(news)).filter(([name, value]) => old[name] !== value);
    const further = other.map(([path]): PropertyChange => ({ path, kind: "update", input: false }));
    return { changes: [...changes, ...further], notes };
  };
}

/** Wraps a diff so that it includes the `onChange` entries. */
export function withOnChange(diff: Handler["diff"]): Handler["diff"] {
  return async (context, id, old, news) => {
    const { changes, notes } = await diff(context, id, old, news);
    return { changes: [...changes, ...listOnChange(news)], notes };
  };
}

/** Returns the diff entries for `onChange`. */
export function listOnChange(news: Properties): PropertyChange[] {
  return Object.keys(news[changeNotes] ?? {}).map((option) => {
    return { path: `${changeNotes}[${JSON.stringify(option)}]`, kind: "add", input: true };
  });
}
