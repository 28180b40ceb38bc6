/** Environment variable overrides for the config file. Each option's `env` names its variables and its schema gives the type. */
import { listOptions, nodeConfigSchema, type OptionNode, show, snakeCase, typeOf, wirePath } from "@quorumkit/schema";
import * as z from "zod";
import type { LocatedProblem } from "./problems.ts";

export interface EnvironmentOverlay {
  /** Overrides for the file, keyed by the option names used in config files. */
  value: Record<string, unknown>;
  problems: LocatedProblem[];
  /** The variable that set an option, by the option's path. */
  variableOf: ReadonlyMap<string, string>;
}

interface EnvironmentTarget {
  path: readonly string[];
  schema: OptionNode["schema"];
  variables: readonly string[];
}

/** All options that a variable can set, in schema order. Options inside lists or maps are excluded. */
export const environmentTargets: readonly EnvironmentTarget[] = listOptions(nodeConfigSchema).flatMap(
  ({ path, schema, details }) =>
    details.env === undefined || path.some((part) => part === "[]" || part === "*")
      ? []
      : [{ path, schema, variables: details.env }],
);

/** Reads the variables that are set. An empty variable counts as unset, as in Compose files with `VAR=${VAR}`. */
export function readEnvironment(environment: Readonly<Record<string, string | undefined>>): EnvironmentOverlay {
  const value: Record<string, unknown> = {};
  const problems: LocatedProblem[] = [];
  const variableOf = new Map<string, string>();
  for (const target of environmentTargets) {
    const variable = target.variables.find((name) => normalizeVariable(target, name, environment[name]) !== "");
    if (variable === undefined) continue;
    const text = normalizeVariable(target, variable, environment[variable]);
    const path = wirePath(target.path);
    const read = parseValue(target, text);
    if (read === undefined) {
      const want =
        "a list of id@host:port, or of host:port if the host name starts with the node ID, for example node-2:8080,node-3@10.0.0.3:8080";
      const message = `must be ${want}, got ${show(text)}`;
      const where = `environment variable ${variable}`;
      problems.push({ severity: "error", path, message, got: text, want, rule: "type", where });
      continue;
    }
    variableOf.set(path, variable);
    setAt(value, target.path.map(snakeCase), read);
  }
  return { value, problems, variableOf };
}

/** Log level names used by other programs. */
const logLevelAliases = new Map([
  ["trace", "debug"],
  ["warning", "warn"],
  ["critical", "error"],
  ["fatal", "error"],
  ["off", "error"],
]);

/**
 * Returns the part of a variable's value that applies to the node. RUST_LOG and the OpenTelemetry variables are shared with
 * other programs and have their own formats, so values that the option does not accept are ignored.
 */
function normalizeVariable({ schema }: EnvironmentTarget, variable: string, text = ""): string {
  const level = (name: string) => logLevelAliases.get(name.trim().toLowerCase()) ?? name.trim().toLowerCase();
  const isValid = (part: string) => z.safeParse(schema, part).success;
  if (variable === "LOG_LEVEL") return level(text);
  // `info,hyper=warn/pattern`: the last level without a module name is the global level.
  if (variable === "RUST_LOG") return text.replace(/\/.*/s, "").split(",").map(level).findLast(isValid) ?? "";
  return variable.startsWith("OTEL_") && !isValid(text) ? "" : text;
}

function setAt(root: Record<string, unknown>, path: readonly string[], value: unknown): void {
  let map = root;
  for (const key of path.slice(0, -1)) {
    const next = (map[key] ??= {});
    map = next as Record<string, unknown>;
  }
  const last = path.at(-1);
  if (last !== undefined) map[last] = value;
}

/** Converts a variable to its option's type. A value of the wrong type stays a string, so that the schema rejects it. */
function parseValue(target: EnvironmentTarget, text: string): unknown {
  const type = typeOf(target.schema);
  if ((type === "integer" || type === "number") && /^-?\d+(?:\.\d+)?$/.test(text)) return Number(text);
  if (type === "boolean" && /^(?:true|1|yes|on)$/i.test(text)) return true;
  if (type === "boolean" && /^(?:false|0|no|off)$/i.test(text)) return false;
  if (type === "list of section") return parsePeers(text);
  if (type.startsWith("list of")) return splitList(text);
  return type.startsWith("one of") ? text.toLowerCase() : text;
}

/**
 * Parses `coordinator-node2:8080,coordinator-node3:8080`, or returns undefined if malformed. The ID defaults to the host's
 * first label. A label with an underscore requires `id@host`, because IDs cannot contain underscores.
 */
function parsePeers(text: string): unknown {
  const peers = splitList(text).map((item) => {
    const [, given, address, port] = /^(?:([^@\s]+)@)?([^@:\s]+|\[[^\]\s]+\])(?::(\d{1,5}))?$/.exec(item) ?? [];
    const host = address?.replace(/^\[|\]$/g, "");
    const id = given ?? host?.split(".")[0];
    if (id === undefined || (given === undefined && /[_:]/.test(id))) return undefined;
    return { id, host, ...(port === undefined ? {} : { port: Number(port) }) };
  });
  return peers.includes(undefined) ? undefined : peers;
}

function splitList(text: string): string[] {
  return text
    .split(",")
    .map((item) => item.trim())
    .filter((item) => item !== "");
}
