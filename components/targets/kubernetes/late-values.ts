/**
 * Overrides with secrets and other Outputs. Objects are planned from plain data, so texts stand in their places until the
 * objects are made.
 */
import * as pulumi from "@pulumi/pulumi";
import { clusterSpecSchema, findDetails, type Problem, schemaAt, type Validation } from "@quorumkit/schema";
import type { Override } from "../../plan/args/overrides.ts";
import { findOutputs, isOutput, mustBePlain } from "../../plan/args/problems.ts";
import { holdsHidden, mapOverrides, reveal } from "../../plan/args/secrets.ts";
import { argsPath } from "../../plan/args/wire.ts";
import { deferred, type DeferredName, type PlannedObject, resolveDeferred } from "./object.ts";
import { type Discovered, type KubernetesPlan, planKubernetes, witnessPrefix } from "./plan.ts";

/** Overrides as plain data, and the values that are put in later, by the names that stand for them. */
export interface LateValues {
  overrides: Record<string, Override>;
  values: Readonly<Record<string, pulumi.Output<unknown>>>;
}

/** Takes Outputs out of overrides. */
export function takeLateValues(overrides: Readonly<Record<string, Override>>): LateValues {
  const values: Record<string, pulumi.Output<unknown>> = {};
  const plain = mapOverrides({ ...overrides }, (value, { compared }) => {
    if (compared || !isOutput(value)) return value;
    const name: DeferredName = `override/${Object.keys(values).length}`;
    values[name] = pulumi.output<unknown>(value);
    return deferred(name);
  });
  return { overrides: plain, values };
}

/** The plan with the values in their places, for checksums of what it holds. */
export function withLateValues(plan: KubernetesPlan, values: Readonly<Record<string, unknown>>): KubernetesPlan {
  const valueOf = (name: DeferredName) => (name in values ? values[name] : deferred(name));
  const objects = plan.objects.map((object) => ({
    ...object,
    manifest: resolveDeferred(object.manifest, valueOf) as PlannedObject["manifest"],
  }));
  return { ...plan, objects };
}

// What exists has to be known before anything is made, also where values of args are Outputs.

/** Long enough for every token and password, and an address; nothing is ever made from it. */
const someSecret = "https://secret.invalid/0123456789abcdefghijklmnop";

/**
 * Plans args whose Outputs are replaced: a secret by any other, everything else by its default, or by its example where
 * that won't do. What exists doesn't depend on them; {@link sameShape} holds the plan of the real values to it. An Output
 * that nothing can stand in for has to be plain.
 */
export function planShape(
  args: Readonly<Record<string, unknown>>,
  discovered: Discovered | undefined,
  overrides: Readonly<Record<string, Override>>,
): Validation<KubernetesPlan> {
  const planWith = (examples: readonly string[]) =>
    planKubernetes(replaced(args, [], examples) as Record<string, unknown>, discovered, overrides);
  const outputs = outputPaths(args);
  const outputAt = (problem: Problem) => {
    const path = argsPath(problem).replaceAll(/\[(\d+)\]/g, ".$1");
    return outputs.find((output) => `${path}.`.startsWith(`${output}.`));
  };
  const first = planWith([]);
  const missed = first.errors.flatMap((problem) => outputAt(problem) ?? []);
  if (missed.length === 0) return first;
  const second = planWith(missed);
  const others = second.errors.filter((problem) => outputAt(problem) === undefined);
  const needed = new Set(second.errors.flatMap((problem) => outputAt(problem) ?? []));
  return { ...second, errors: [...[...needed].map(mustBePlain), ...others] };
}

function keysOf({ objects, witness }: KubernetesPlan): string[] {
  const ofWitness = witness === undefined ? [] : keysOf(witness).map((key) => `${witnessPrefix}${key}`);
  return [...objects.map(({ key }) => key), ...ofWitness];
}

/** Throws where the real plan has other objects than were counted beforehand. */
export function sameShape(shape: KubernetesPlan, plan: KubernetesPlan, outputs: readonly string[]): void {
  const [before, after] = [keysOf(shape), keysOf(plan)];
  const differing = [...before.filter((key) => !after.includes(key)), ...after.filter((key) => !before.includes(key))];
  if (differing.length === 0) return;
  throw new Error(
    `${outputs.join(", ")} decide what exists (${differing.join(", ")}), so they must be known beforehand, got Outputs: ` +
      "give plain values",
  );
}

/** Paths of the Outputs in args, in the names of TypeScript. */
export function outputPaths(args: object): string[] {
  return findOutputs(args).map(({ path }) => path.join("."));
}

/** That of a stack file's secret is known; an option that is required with others must not be missed for it. */
function knownValueOf(output: unknown): unknown {
  return holdsHidden(output) ? reveal(output) : undefined;
}

function replaced(value: unknown, path: readonly (string | number)[], examples: readonly string[]): unknown {
  if (isOutput(value)) {
    const schema = schemaAt(clusterSpecSchema, path);
    const details = schema && findDetails(schema);
    if (details?.secret === true) return someSecret;
    return examples.includes(path.join(".")) ? details?.example : knownValueOf(value);
  }
  if (Array.isArray(value)) {
    return value.map((item, index) => replaced(item, [...path, index], examples)).filter((item) => item !== undefined);
  }
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, replaced(item, [...path, key], examples)]),
  );
}
