/** Secrets in plain data. Pulumi sees secret Outputs, but the kit can still read the values that it wrapped. */
import * as pulumi from "@pulumi/pulumi";
import { camelCase, clusterSpecSchema, findDetails, listOptions, nodeConfigSchema, schemaAt } from "@quorumkit/schema";
import { isPlainMap, mapLeaves } from "./leaves.ts";

const hidden = new WeakMap<object, unknown>();

/** Wraps a value in a secret Output that `reveal` can unwrap. */
export function hide(value: unknown): pulumi.Output<unknown> {
  const secret = pulumi.secret(value);
  hidden.set(secret, value);
  return secret;
}

/** Undoes {@link hide} for every value. Other Outputs are left unchanged. */
export function reveal(value: unknown): unknown {
  return mapLeaves(value, (leaf) => (isObject(leaf) && hidden.has(leaf) ? hidden.get(leaf) : leaf));
}

export function containsHidden(value: unknown): boolean {
  let found = false;
  mapLeaves(value, (leaf) => {
    found ||= isObject(leaf) && hidden.has(leaf);
  });
  return found;
}

export function stringifyRedacted(value: unknown): string {
  return JSON.stringify(mapLeaves(value, (leaf) => (pulumi.Output.isInstance(leaf) ? "(hidden)" : leaf)));
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** Child args in which any value may be secret: file contents, environment variables, driver options. */
const secretContainers = new Set([
  "files",
  "secretFiles",
  "secretConfig",
  "uploads",
  "envs",
  "environment",
  "buildArgs",
  "driverOpts",
  "logOpts",
  "data",
  "stringData",
  "binaryData",
  "secretData",
]);

const secretByName = /(password|passphrase|secret|token|credentials?|(access|api|private|secret)_?key)$/i;

/** Marks every secret in overrides, even if the program passed a plain string. Malformed overrides are left unchanged. */
export function hideSecrets<Overrides>(overrides: Overrides): Overrides {
  return mapOverrides(overrides, (value, { names }) => {
    if (value === null || value === undefined || !isSecretPath(names)) return value;
    return pulumi.Output.isInstance(value) ? pulumi.secret(value) : hide(value);
  });
}

interface OverrideLocation {
  /** The path within the overrides. */
  path: readonly string[];
  /** The path within the child's args. */
  names: readonly string[];
  /** True for a `test` operation, which only compares the value. */
  compared: boolean;
}

/** Maps the values in overrides. A patch's `op`, `path` and `from` must be plain and are left unchanged. */
export function mapOverrides<Overrides>(
  overrides: Overrides,
  change: (value: unknown, location: OverrideLocation) => unknown,
): Overrides {
  const below = (value: unknown, { path, names, compared }: OverrideLocation) =>
    mapLeaves(value, (leaf, inner) =>
      change(leaf, { path: [...path, ...inner.map(String)], names: [...names, ...inner.map(String)], compared }),
    );
  const patch = (operations: readonly unknown[], path: readonly string[]) =>
    operations.map((operation, index) => {
      if (!isPlainMap(operation) || operation["value"] === undefined) return operation;
      const names = typeof operation["path"] === "string" ? operation["path"].split("/").slice(1) : [];
      const location = { path: [...path, String(index), "value"], names, compared: operation["op"] === "test" };
      return { ...operation, value: below(operation["value"], location) };
    });
  return mapValues(overrides, (override, child) =>
    mapValues(override, (part, key) =>
      key === "patch" && Array.isArray(part)
        ? patch(part, [child, key])
        : below(part, { path: [child, key], names: [], compared: false }),
    ),
  ) as Overrides;
}

function isSecretPath(names: readonly string[]): boolean {
  if (names.some((name) => secretContainers.has(name)) || secretByName.test(names.at(-1) ?? "")) return true;
  // The value of a pod's environment variable is secret, but its name is not.
  if (names.includes("env") && names.at(-1) === "value") return true;
  if (names[0] !== "config") return false;
  const schema = schemaAt(nodeConfigSchema, names.slice(1).map(camelCase));
  return schema !== undefined && findDetails(schema)?.secret === true;
}

function mapValues(value: unknown, change: (item: unknown, key: string) => unknown): unknown {
  if (!isPlainMap(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, change(item, key)]));
}

type Schema = typeof clusterSpecSchema | ReturnType<typeof schemaAt>;

/**
 * Converts a cluster's args (schema names) to component inputs, so that a preview shows their diff. Marks every secret
 * option, even if the program passed a plain string. The overrides must already be marked.
 */
export function recordedArgs(cluster: object, overrides: object, others: pulumi.Inputs = {}): pulumi.Inputs {
  return {
    ...(markSecrets({ ...cluster }, clusterSpecSchema) as pulumi.Inputs),
    ...others,
    ...(Object.keys(overrides).length === 0 ? {} : { overrides }),
  };
}

function markSecrets(value: unknown, schema: Schema): unknown {
  if (value === undefined || value === null) return value;
  // An unknown key is rejected later, but it may be a misspelled secret option.
  if (schema === undefined || findDetails(schema)?.secret === true) return pulumi.secret(value);
  if (value instanceof Promise) return markSecrets(pulumi.output(value as Promise<unknown>), schema);
  if (pulumi.Output.isInstance(value)) return value.apply((known: unknown) => markSecrets(known, schema));
  if (Array.isArray(value)) return value.map((item, index) => markSecrets(item, schemaAt(schema, [index], value)));
  if (isPlainMap(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, markSecrets(item, schemaAt(schema, [key], value))]),
    );
  }
  return listOptions(schema).some(({ details }) => details.secret === true) ? pulumi.secret(value) : value;
}
