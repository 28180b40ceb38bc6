/** Exposes the effect of changed options as a resource property, so that it appears in every preview format. */
import { type Change, listChanges, nodeConfigSchema, strongestApply } from "@quorumkit/schema";
import type { Context, Handler, Properties, PropertyChange } from "../core/handler.ts";
import { describeChangeEffect } from "./reconcile-plan.ts";
import { getComparableConfig, hasConfig, getRecordedConfig } from "./inputs.ts";

/** The property exists only in the update that changes something, and is removed in the next. */
export const onChangeProperty = "onChange";

/** Returns the effect of each changed option, by its config-file name. `effect` receives whether all changes are hot. */
export function completeOnChange(
  { unknowns }: Pick<Context, "unknowns">,
  olds: Properties | undefined,
  news: Properties,
  effect: (change: Change, hot: boolean) => string,
): Properties {
  // Without its secrets, the config would appear to have lost options.
  if (unknowns?.has("secretConfig") === true) return {};
  const recorded = getRecordedConfig(olds);
  if (recorded === undefined || !hasConfig(news)) return {};
  const changes = listChanges(nodeConfigSchema, recorded, getComparableConfig(news));
  if (changes.length === 0) return {};
  const hot = strongestApply(changes) === "hot";
  return { [onChangeProperty]: Object.fromEntries(changes.map((change) => [change.path, effect(change, hot)])) };
}

/** `completeOnChange` for a node that its own resource reloads or restarts. */
export const completeNodeInputs: NonNullable<Handler["completeInputs"]> = (context, olds, news) =>
  Promise.resolve(
    completeOnChange(context, olds, news, (change, hot) => describeChangeEffect(change, hot ? "reload" : "restart")),
  );

/**
 * Like `withOnChange`, for a node that its own resource starts, which a new runtime restarts. `getRuntimeOutputs` returns
 * the outputs that identify the runtime.
 */
export function withRuntimeDiff(
  diff: Handler["diff"],
  getRuntimeOutputs: (news: Properties) => Promise<Properties>,
): Handler["diff"] {
  const compare = withOnChange(diff);
  return async (context, id, old, news) => {
    const { changes, notes } = await compare(context, id, old, news);
    const differing = Object.entries(await getRuntimeOutputs(news)).filter(([name, value]) => old[name] !== value);
    const runtimeChanges = differing.map(([path]): PropertyChange => ({ path, kind: "update", input: false }));
    return { changes: [...changes, ...runtimeChanges], notes };
  };
}

/** Wraps a diff so that it includes the `onChange` entries. */
export function withOnChange(diff: Handler["diff"]): Handler["diff"] {
  return async (context, id, old, news) => {
    const { changes, notes } = await diff(context, id, old, news);
    return { changes: [...changes, ...listOnChange(news)], notes };
  };
}

export function listOnChange(news: Properties): PropertyChange[] {
  return Object.keys(news[onChangeProperty] ?? {}).map((option) => {
    return { path: `${onChangeProperty}[${JSON.stringify(option)}]`, kind: "add", input: true };
  });
}
