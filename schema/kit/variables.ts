/** Rejects `${NAME}` in files. Variables are never substituted, so the literal text would become the secret or path. */
import type { z } from "zod";
import { hidden, isSecret, leafName, type Problem, show, redactedValue, toFilePath } from "./problems.ts";
import { isPath } from "./string-formats.ts";
import { findDetails, schemaAt } from "./walk.ts";

type Path = readonly (string | number)[];

/** Also matches the default-value syntax of shells and Compose files. */
const variable = /\$\{[A-Za-z_]\w*(?::?[-?+=][^}]*)?\}/;

/** Returns the paths of secret and path options that contain a variable. */
export function findVariablePaths(schema: z.core.$ZodType, input: unknown): Path[] {
  const find = (value: unknown, path: Path): Path[] => {
    if (typeof value === "string") return variable.test(value) ? [path] : [];
    // Stop at the depth of the schema, because a YAML alias can make a value circular.
    if (typeof value !== "object" || value === null || schemaAt(schema, path, input) === undefined) return [];
    if (Array.isArray(value)) return value.flatMap((item, index) => find(item, [...path, index]));
    return Object.entries(value).flatMap(([key, item]) => find(item, [...path, key]));
  };
  return find(input, []).filter((path) => {
    const field = schemaAt(schema, path, input);
    return field !== undefined && (findDetails(field)?.secret === true || isPath(field));
  });
}

/**
 * Returns a problem that explains how to supply the value instead. In a secret, the variable name is hidden too, because it
 * may be part of the secret.
 */
export function variableProblem(
  { schema, readBy }: { schema: z.core.$ZodType; readBy?: "node" | "pulumi" },
  input: unknown,
  path: Path,
): Problem {
  const field = schemaAt(schema, path, input);
  const secret = isSecret(field);
  const filePath = toFilePath(schema, path, input);
  const [name] = (field === undefined ? undefined : findDetails(field)?.env) ?? [];
  const alternatives = [
    secret ? undefined : "the literal path",
    readBy === "node" && name !== undefined ? `the environment variable ${name}` : undefined,
    readBy === "pulumi" && secret ? `pulumi config set --secret --path 'quorumkit:cluster.${filePath}'` : undefined,
    secret ? fileOption(schema, path, input) : undefined,
  ].filter((alternative) => alternative !== undefined);
  const want = alternatives.join(", or ") || "the literal secret, in a second config file that only the node can read";
  const got = secret ? hidden : redactedValue(schema, path, input);
  const message = `${leafName(schema, path, input)} contains \${…}, but variables are not expanded, got ${show(got)}; use ${want}`;
  return { severity: "error", path: filePath, message, got, want, rule: "no-variables" };
}

/** Suggests the file option for a secret or for the list that contains it. */
function fileOption(schema: z.core.$ZodType, path: Path, input: unknown): string | undefined {
  if (path.length === 0) return undefined;
  const filePath = [...path.slice(0, -1), `${String(path.at(-1))}File`];
  const found = typeof path.at(-1) === "string" && schemaAt(schema, filePath, input) !== undefined;
  return found ? `a file set in ${toFilePath(schema, filePath, input)}` : fileOption(schema, path.slice(0, -1), input);
}
