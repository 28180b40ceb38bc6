/** Secrets among plain data: Pulumi sees Outputs that are secret, and the kit can still read what it put there itself. */
import * as pulumi from "@pulumi/pulumi";
import { camelCase, clusterSpecSchema, findDetails, listOptions, nodeConfigSchema, schemaAt } from "@quorumkit/schema";
import { isPlainMap, mapLeaves } from "./leaves.ts";

const hidden = new WeakMap<object, unknown>();

/** The value as a secret. */
export function hide(value: unknown): pulumi.Output<unknown> {
  const secret = pulumi.secret(value);
  hidden.set(secret, value);
  return secret;
}

/** Plain data with every value as it was before {@link hide}. Outputs of others stay. */
export function reveal(value: unknown): unknown {
  return mapLeaves(value, (leaf) => (isObject(leaf) && hidden.has(leaf) ? hidden.get(leaf) : leaf));
}

/** Whether any of its values was given to {@link hide}. */
export function holdsHidden(value: unknown): boolean {
  let found = false;
  mapLeaves(value, (leaf) => {
    found ||= isObject(leaf) && hidden.has(leaf);
  });
  return found;
}

/** Plain data as JSON for people, without its secrets. */
export function showOpenly(value: unknown): string {
  return JSON.stringify(mapLeaves(value, (leaf) => (pulumi.Output.isInstance(leaf) ? "(hidden)" : leaf)));
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** Arguments of children below which everything may be a secret: contents of files, variables, options of drivers. */
const secretBelow = new Set([
  ...["files", "secretFiles", "secretConfig", "uploads"],
  ...["envs", "environment", "buildArgs", "driverOpts", "logOpts"],
  ...["data", "stringData", "binaryData", "secretData"],
]);

const secretByName = /(password|passphrase|secret|token|credentials?|(access|api|private|secret)_?key)$/i;

/** Overrides with every secret hidden, also where the program gave a plain text. What has no form of overrides stays. */
export function hideSecrets<Overrides>(overrides: Overrides): Overrides {
  return mapOverrides(overrides, (value, { names }) => {
    if (value === null || value === undefined || !isSecretPlace(names)) return value;
    return pulumi.Output.isInstance(value) ? pulumi.secret(value) : hide(value);
  });
}

/** Where a value of overrides is. */
interface OverridePlace {
  /** Keys and positions in the overrides. */
  path: readonly string[];
  /** Those in the arguments of the child. */
  names: readonly string[];
  /** Whether a patch only compares it (`test`) and puts it nowhere. */
  compared: boolean;
}

/** Changes the values of overrides. The rest of a patch (`op`, `path`, `from`) has to be plain, and stays. */
export function mapOverrides<Overrides>(
  overrides: Overrides,
  change: (value: unknown, place: OverridePlace) => unknown,
): Overrides {
  const below = (value: unknown, { path, names, compared }: OverridePlace) =>
    mapLeaves(value, (leaf, inner) =>
      change(leaf, { path: [...path, ...inner.map(String)], names: [...names, ...inner.map(String)], compared }),
    );
  const patch = (operations: readonly unknown[], path: readonly string[]) =>
    operations.map((operation, index) => {
      if (!isPlainMap(operation) || operation["value"] === undefined) return operation;
      const names = typeof operation["path"] === "string" ? operation["path"].split("/").slice(1) : [];
      const place = { path: [...path, String(index), "value"], names, compared: operation["op"] === "test" };
      return { ...operation, value: below(operation["value"], place) };
    });
  return mapMap(overrides, (override, child) =>
    mapMap(override, (part, key) =>
      key === "patch" && Array.isArray(part)
        ? patch(part, [child, key])
        : below(part, { path: [child, key], names: [], compared: false }),
    ),
  ) as Overrides;
}

function isSecretPlace(names: readonly string[]): boolean {
  if (names.some((name) => secretBelow.has(name)) || secretByName.test(names.at(-1) ?? "")) return true;
  // A variable of a pod: its name isn't secret.
  if (names.includes("env") && names.at(-1) === "value") return true;
  if (names[0] !== "config") return false;
  const schema = schemaAt(nodeConfigSchema, names.slice(1).map(camelCase));
  return schema !== undefined && findDetails(schema)?.secret === true;
}

function mapMap(value: unknown, change: (item: unknown, key: string) => unknown): unknown {
  if (!isPlainMap(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, change(item, key)]));
}

type Schema = typeof clusterSpecSchema | ReturnType<typeof schemaAt>;

/**
 * The args of a cluster (names of the schema) as inputs of its component: a preview shows what changed in them. Every
 * secret option is marked, also where the program gave a plain text; overrides have to be marked already.
 */
export function recordedArgs(cluster: object, overrides: object, others: pulumi.Inputs = {}): pulumi.Inputs {
  return {
    ...(mark({ ...cluster }, clusterSpecSchema) as pulumi.Inputs),
    ...others,
    ...(Object.keys(overrides).length === 0 ? {} : { overrides }),
  };
}

function mark(value: unknown, schema: Schema): unknown {
  if (value === undefined || value === null) return value;
  // A name that the schema doesn't know is refused soon, but may have been meant for a secret.
  if (schema === undefined || findDetails(schema)?.secret === true) return pulumi.secret(value);
  if (value instanceof Promise) return mark(pulumi.output(value as Promise<unknown>), schema);
  if (pulumi.Output.isInstance(value)) return value.apply((known: unknown) => mark(known, schema));
  if (Array.isArray(value)) return value.map((item, index) => mark(item, schemaAt(schema, [index], value)));
  if (isPlainMap(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, mark(item, schemaAt(schema, [key], value))]),
    );
  }
  return listOptions(schema).some(({ details }) => details.secret === true) ? pulumi.secret(value) : value;
}
