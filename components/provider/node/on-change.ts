/** Exposes the effect of changed options as a resource property, so that it appears in every preview format. */
import { type Change, listChanges, nodeConfigSchema, strongestApply } from "@quorumkit/schema";
import { listNodeImpacts } from "@quorumkit/schema/internal/impacts.ts";
import type { ImpactKind } from "@quorumkit/schema/internal/kit/impact.ts";
import type { Context, Handler, Properties, PropertyChange } from "../core/handler.ts";
import type { Diff, DiffRequest } from "../core/create-handler.ts";
import { describeChangeEffect } from "./reconcile-plan.ts";
import { getComparableConfig, hasConfig, getRecordedConfig } from "./inputs.ts";

/** The property exists only in the update that changes something, and is removed in the next. */
export const onChangeProperty = "onChange";

/** Start the warnings from which `quorumkit preview` derives the impacts. */
export const impactPrefixes: Readonly<Record<ImpactKind, string>> = {
  "deletes-data": "this change deletes data: ",
  "revokes-access": "this change revokes access: ",
  "weakens-protection": "this change weakens a protection: ",
  "depends-on-data": "this change may affect existing data: ",
};

/**
 * Returns the effect of each changed option, by its config-file name, and warns about those with an impact. `effect`
 * receives whether all changes are hot.
 */
export async function completeOnChange(
  { unknowns, log }: Pick<Context, "unknowns" | "log">,
  olds: Properties | undefined,
  news: Properties,
  effect: (change: Change, hot: boolean) => string,
): Promise<Properties> {
  const recorded = getRecordedConfig(olds);
  if (recorded === undefined) return {};
  if (!hasConfig(news)) {
    if (unknowns?.has("config") === true)
      await log("warning", "the node's options are known only during the update, which may reject them or delete data");
    return {};
  }
  // Without its secrets, the config would appear to have lost options.
  const hasSecrets = unknowns?.has("secretConfig") !== true;
  const desired = getComparableConfig(news);
  const compared = hasSecrets ? recorded : (getRecordedConfig({ ...olds, secretConfig: undefined }) ?? recorded);
  for (const { kind, reason } of listNodeImpacts(compared, desired))
    await log("warning", `${impactPrefixes[kind]}${reason}`);
  if (!hasSecrets) return {};
  const changes = listChanges(nodeConfigSchema, recorded, desired);
  if (changes.length === 0) return {};
  const hot = strongestApply(changes) === "hot";
  return { [onChangeProperty]: Object.fromEntries(changes.map((change) => [change.path, effect(change, hot)])) };
}

/** `completeOnChange` for a node that its own resource reloads or restarts. */
export const completeNodeInputs: NonNullable<Handler["completeInputs"]> = (context, olds, news) =>
  completeOnChange(context, olds, news, (change, hot) => describeChangeEffect(change, hot ? "reload" : "restart"));

/** The state-only diff of a node that its own resource starts, and restarts if the outputs that identify its runtime change. */
export function diffWithRuntime(request: DiffRequest<unknown>, runtimeOutputs: Properties): Diff {
  const differing = Object.keys(runtimeOutputs).filter((name) => request.old[name] !== runtimeOutputs[name]);
  const runtimeChanges = differing.map((path): PropertyChange => ({ path, kind: "update", input: false }));
  return { changes: [...listChangesWithEffects(request), ...runtimeChanges] };
}

/** Returns the changed inputs and the `onChange` entries. */
export function listChangesWithEffects({ changes, news }: DiffRequest<unknown>): PropertyChange[] {
  return [...changes, ...listOnChange(news)];
}

export function listOnChange(news: Properties): PropertyChange[] {
  return Object.keys(news[onChangeProperty] ?? {}).map((option) => {
    return { path: `${onChangeProperty}[${JSON.stringify(option)}]`, kind: "add", input: true };
  });
}
