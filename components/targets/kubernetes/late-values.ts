/**
 * Handles secrets and other Outputs in overrides. Objects are planned from plain data, so placeholders replace them until
 * the objects are created.
 */
import * as pulumi from "@pulumi/pulumi";
import { clusterSpecSchema, findDetails, type Problem, schemaAt, type Validation } from "@quorumkit/schema";
import type { Override } from "../../plan/args/overrides.ts";
import { findOutputs, isOutput, mustBePlain } from "../../plan/args/problems.ts";
import { containsHidden, mapOverrides, reveal } from "../../plan/args/secrets.ts";
import { argsPath } from "../../plan/args/wire.ts";
import { deferred, type DeferredName, resolveManifests } from "./object.ts";
import { type Discovered, type KubernetesPlan, planKubernetes, witnessPrefix } from "./plan.ts";

/** Overrides as plain data, and the values to substitute later, by placeholder name. */
export interface LateValues {
  overrides: Record<string, Override>;
  values: Readonly<Record<string, pulumi.Output<unknown>>>;
}

export function extractLateValues(overrides: Readonly<Record<string, Override>>): LateValues {
  const values: Record<string, pulumi.Output<unknown>> = {};
  const plain = mapOverrides({ ...overrides }, (value, { compared }) => {
    if (compared || !isOutput(value)) return value;
    const name: DeferredName = `override/${Object.keys(values).length}`;
    values[name] = pulumi.output<unknown>(value);
    return deferred(name);
  });
  return { overrides: plain, values };
}

/** Returns the plan with the values substituted, for computing checksums. */
export function withLateValues(plan: KubernetesPlan, values: Readonly<Record<string, unknown>>): KubernetesPlan {
  const resolveValue = (name: DeferredName) => (name in values ? values[name] : deferred(name));
  return { ...plan, objects: resolveManifests(plan.objects, resolveValue) };
}

/** A URL that is also long enough for any token or password. It is never deployed. */
const placeholderSecret = "https://secret.invalid/0123456789abcdefghijklmnop";

/**
 * Plans the args with their Outputs replaced: a secret by a placeholder, any other option by its default, and either by its
 * example if that is invalid. The set of resources must not depend on them, which {@link requireSameShape} verifies.
 * An Output without a valid replacement must be plain.
 */
export function planShape(
  args: Readonly<Record<string, unknown>>,
  discovered: Discovered | undefined,
  overrides: Readonly<Record<string, Override>>,
): Validation<KubernetesPlan> {
  const planWith = (examples: readonly string[]) =>
    planKubernetes(replaceOutputs(args, [], examples) as Record<string, unknown>, discovered, overrides);
  const outputs = outputPaths(args);
  const outputAt = (problem: Problem) => {
    const path = argsPath(problem).replaceAll(/\[(\d+)\]/g, ".$1");
    return outputs.find((output) => `${path}.`.startsWith(`${output}.`));
  };
  const first = planWith([]);
  const invalidOutputs = first.errors.flatMap((problem) => outputAt(problem) ?? []);
  if (invalidOutputs.length === 0) return first;
  const second = planWith(invalidOutputs);
  const others = second.errors.filter((problem) => outputAt(problem) === undefined);
  const needed = new Set(second.errors.flatMap((problem) => outputAt(problem) ?? []));
  return { ...second, errors: [...[...needed].map(mustBePlain), ...others] };
}

function getObjectKeys({ objects, witness }: KubernetesPlan): string[] {
  const witnessKeys = witness === undefined ? [] : getObjectKeys(witness).map((key) => `${witnessPrefix}${key}`);
  return [...objects.map(({ key }) => key), ...witnessKeys];
}

/** Throws if the real plan's objects differ from the shape's. */
export function requireSameShape(shape: KubernetesPlan, plan: KubernetesPlan, outputs: readonly string[]): void {
  const before = getObjectKeys(shape);
  const after = getObjectKeys(plan);
  const differing = [...before.filter((key) => !after.includes(key)), ...after.filter((key) => !before.includes(key))];
  if (differing.length === 0) return;
  throw new Error(
    `${outputs.join(", ")} must be known in advance to determine which resources are created (${differing.join(", ")}), got Outputs: ` +
      "pass plain values",
  );
}

/** Returns the camelCase paths of the Outputs in the args. */
export function outputPaths(args: object): string[] {
  return findOutputs(args).map(({ path }) => path.join("."));
}

/** A stack file's secrets are known. Using them keeps a conditionally required option from being reported as missing. */
function revealIfHidden(output: unknown): unknown {
  return containsHidden(output) ? reveal(output) : undefined;
}

function replaceOutputs(value: unknown, path: readonly (string | number)[], examples: readonly string[]): unknown {
  if (isOutput(value)) {
    const schema = schemaAt(clusterSpecSchema, path);
    const details = schema && findDetails(schema);
    const needsExample = examples.includes(path.join("."));
    if (details?.secret === true) return (needsExample ? details.example : undefined) ?? placeholderSecret;
    return needsExample ? details?.example : revealIfHidden(value);
  }
  if (Array.isArray(value)) {
    return value
      .map((item, index) => replaceOutputs(item, [...path, index], examples))
      .filter((item) => item !== undefined);
  }
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, replaceOutputs(item, [...path, key], examples)]),
  );
}
