/**
 * An admission policy that rejects invalid changes to hot-reloadable options from any source: `kubectl edit`, GitOps or
 * `pulumi up`. Nodes would reject them too, but only report it in their logs. Pure.
 */
import type { types } from "@pulumi/kubernetes";
import {
  listOptions,
  nodeConfigSchema,
  type OptionNode,
  parseDuration,
  parseSize,
  rangeOf,
  typeOf,
  wirePath,
} from "@quorumkit/schema";
import { commonLabels, getNamespace, selectorLabels } from "../../../plan/kubernetes-names.ts";
import { getRemoteVoters } from "../../../plan/regions/parts.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { mountedNames, perNodeSections, sharedHeading } from "./config.ts";

interface OptionCheck {
  /** In snake_case: `monitoring.log_level`. */
  path: string;
  /** A CEL expression that is true if the string `v` is a valid value. */
  accepts: string;
  /** The expected value, for messages: `one of debug, info`, `a duration from 1s to 5m`. */
  want: string;
}

/**
 * Lists the checks, in schema order, for all effective, non-secret, hot-reloadable scalar options with a range or fixed
 * values.
 */
export function listChecks(): OptionCheck[] {
  return (
    listOptions(nodeConfigSchema)
      .filter(({ path, details }) => details.apply === "hot" && details.secret !== true && isSimplePath(path))
      .filter(({ details }) => details.retired === undefined)
      // Most clusters have no regions, and each check counts against the policy's cost budget.
      .filter(({ path }) => path[0] !== "multiRegion")
      .flatMap((option): OptionCheck[] => {
        const check = deriveCheck(option);
        return check === undefined ? [] : [{ path: wirePath(option.path), ...check }];
      })
  );
}

/** Whether a path has no lists or maps and is in a section that is checked once for all nodes. */
function isSimplePath(path: readonly string[]): boolean {
  const [section = ""] = path;
  return path.length > 1 && !perNodeSections.includes(section) && path.every((name) => /^[A-Za-z]/.test(name));
}

function deriveCheck({ schema }: OptionNode): Omit<OptionCheck, "path"> | undefined {
  const type = typeOf(schema);
  const range = rangeOf(schema);
  if (type === "boolean") return oneOf(["true", "false"]);
  if (type.startsWith("one of ")) return oneOf(type.slice("one of ".length).split(", "));
  if (range === undefined) return undefined;
  if (type === "integer") return { accepts: integer(range), want: `a whole number${describeRange(range)}` };
  if (type === "number") return { accepts: decimal(range), want: `a number${describeRange(range)}` };
  if (type === "duration") return { accepts: duration(range), want: `a duration${describeRange(range)}` };
  if (type === "size") return { accepts: size(range), want: `a size${describeRange(range)}` };
  return undefined;
}

interface Range {
  min?: string;
  max?: string;
}

function describeRange({ min, max }: Range): string {
  return `${min === undefined ? "" : ` from ${min}`}${max === undefined ? "" : ` to ${max}`}`;
}

function oneOf(values: readonly string[]): Omit<OptionCheck, "path"> {
  return { accepts: `v in [${values.map((value) => `'${value}'`).join(", ")}]`, want: `one of ${values.join(", ")}` };
}

/** The format check comes first, so that a malformed string is rejected and causes no evaluation error. */
function all(form: string, conditions: readonly string[]): string {
  return [`v.matches(r'${form}')`, ...conditions].join(" && ");
}

/** Returns the conditions that keep `value` in a range. `literal` converts a bound to CEL. */
function bounds(value: string, { min, max }: Range, literal: (bound: string) => string): string[] {
  return [
    ...(min === undefined ? [] : [`${value} >= ${literal(min)}`]),
    ...(max === undefined ? [] : [`${value} <= ${literal(max)}`]),
  ];
}

function integer(range: Range): string {
  return all("^-?[0-9]{1,15}$", bounds("int(v)", range, String));
}

function decimal(range: Range): string {
  const literal = (bound: string) => (bound.includes(".") ? bound : `${bound}.0`);
  return all("^-?[0-9]{1,15}([.][0-9]{1,15})?$", bounds("double(v)", range, literal));
}

const day = 86_400_000;

/** CEL has no day or week units. Whole days are range-checked; other values with those units get only the format check. */
function duration(range: Range): string {
  const { min, max } = range;
  const days = [
    `int(v.replace('d', '')) >= ${min === undefined ? 0 : Math.ceil(parseDuration(min) / day)}`,
    ...(max === undefined ? [] : [`int(v.replace('d', '')) <= ${Math.floor(parseDuration(max) / day)}`]),
  ];
  const exact = bounds("duration(v)", range, (bound) => `duration('${parseDuration(bound)}ms')`).join(" && ");
  const inDays = `(!v.matches('^[0-9]{1,6}d$') || ${days.join(" && ")})`;
  return all("^([0-9]{1,9}([.][0-9]{1,9})?(ms|s|m|h|d|w))+$", [`(v.matches('[dw]') ? ${inDays} : ${exact})`]);
}

/** A policy variable that maps size units to bytes. */
const unitsExpression = `{${["B", "KB", "MB", "GB", "TB", "Ki", "Mi", "Gi", "Ti", "KiB", "MiB", "GiB", "TiB"]
  .map((unit) => `'${unit}': ${parseSize(`1${unit}`)}.0`)
  .join(", ")}}`;

function size(range: Range): string {
  const bytes = "double(v.find('^[0-9.]+')) * variables.units[v.find('[A-Za-z]+$')]";
  const literal = (bound: string) => `${parseSize(bound)}.0`;
  return all("^[0-9]{1,15}([.][0-9]{1,9})?([KMGT]?B|[KMGT]iB?)$", bounds(bytes, range, literal));
}

/** Plans the policy and its binding. Both are cluster-scoped, so their name includes the cluster and namespace. */
export function planAdmission(layout: Layout): PlannedObject[] {
  const { spec } = layout;
  if (!spec.target.kubernetes.admissionPolicy) return [];
  const metadata = { name: `${spec.name}.${getNamespace(spec)}.quorumkit.io`, labels: commonLabels(spec) };
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": getNamespace(spec) } };
  const policy = {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingAdmissionPolicy",
    metadata,
    spec: {
      // If evaluation fails, leave validation to the nodes. The policy must not block a repair.
      failurePolicy: "Ignore",
      matchConstraints: {
        namespaceSelector,
        resourceRules: [
          {
            apiGroups: [""],
            // ConfigMaps have only v1, but a wildcard turns off the controller manager's type check. That check only writes
            // warnings to the status, and is expensive because it compiles all variables again for each expression.
            apiVersions: ["*"],
            operations: ["CREATE", "UPDATE"],
            resources: ["configmaps"],
            resourceNames: [mountedNames.hot(layout)],
          },
        ],
      },
      variables: [...baseVariables, ...sectionVariables(), ...checks.map(valueVariable)],
      validations: [...structureValidations(layout), ...checks.map(toValidation)],
    },
  } satisfies types.input.admissionregistration.v1.ValidatingAdmissionPolicy;
  const binding = {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingAdmissionPolicyBinding",
    metadata,
    spec: { policyName: metadata.name, validationActions: ["Deny"], matchResources: { namespaceSelector } },
  } satisfies types.input.admissionregistration.v1.ValidatingAdmissionPolicyBinding;
  return [
    { key: "admission-policy", manifest: policy, after: [] },
    { key: "admission-binding", manifest: binding, after: ["admission-policy"] },
  ];
}

const checks = listChecks();

const keys = "(has(object.data) ? object.data : {}).filter(k, k.endsWith('.yaml'))";
const heading = `'\\n${sharedHeading}\\n'`;

/**
 * Identical shared options are checked only once, because a policy that exceeds its cost budget rejects nothing. `parts`
 * splits each file into its per-node and shared part, and `texts` lists the distinct shared parts.
 */
const baseVariables = [
  { name: "units", expression: unitsExpression },
  { name: "keys", expression: keys },
  { name: "parts", expression: `variables.keys.map(k, object.data[k].split(${heading}))` },
  { name: "shared", expression: "variables.parts.map(p, '\\n' + p[p.size() - 1])" },
  // Few nodes differ, so each round removes the duplicates of the first remaining text.
  { name: "rest_1", expression: "variables.shared.filter(t, t != variables.shared[0])" },
  { name: "rest_2", expression: "variables.rest_1.filter(t, t != variables.rest_1[0])" },
  { name: "rest_3", expression: "variables.rest_2.filter(t, t != variables.rest_2[0])" },
  {
    name: "texts",
    expression: `${["shared", "rest_1", "rest_2"]
      .map((name) => `(variables.${name}.size() > 0 ? [variables.${name}[0]] : [])`)
      .join(" + ")} + variables.rest_3`,
  },
];

/** One variable per section, so that an option is searched only in its own section. */
function sectionVariables(): { name: string; expression: string }[] {
  const sections = [...new Set(checks.map(({ path }) => path.split(".")[0] ?? ""))];
  return sections.map((section) => ({
    name: `section_${section}`,
    expression: `variables.texts.map(t, t.find(r'${sectionPattern(section)}'))`,
  }));
}

/** Matches a section's lines in a text that starts with a newline. */
export function sectionPattern(section: string): string {
  return `\\n${section}:(?:\\n[ #].*)*`;
}

/** Matches an option within its section, ending with its value. `path` is in snake_case. */
export function optionPattern(path: string): string {
  const [, ...names] = path.split(".");
  const lines = names.map((name, depth) => {
    const indent = "  ".repeat(depth + 1);
    const between = depth === 0 ? "" : `(?:\\n${indent}.*)*?`;
    return `${between}\\n${indent}${name}:`;
  });
  return `${lines.join("")} [^#\\n]*`;
}

function valueName({ path }: OptionCheck): string {
  return `value_${path.replaceAll(".", "_")}`;
}

/** An option's values: one if all nodes agree, and none if it is unset. */
function valueVariable(check: OptionCheck): { name: string; expression: string } {
  const [section = ""] = check.path.split(".");
  return {
    name: valueName(check),
    expression:
      `variables.section_${section}.map(t, t.find(r'${optionPattern(check.path)}')).filter(f, f != '')` +
      `.map(f, f.substring(f.lastIndexOf(': ') + 2).replace('"', '').replace("'", '').trim())`,
  };
}

function toValidation(check: OptionCheck) {
  const { path, accepts, want } = check;
  const message = `${path} must be ${want}`;
  const values = `variables.${valueName(check)}`;
  return {
    expression: `${values}.all(v, ${accepts})`,
    message,
    messageExpression: `'${message}, got ' + ${values}.join(', ')`,
    reason: "Invalid",
  };
}

/** Peers in other regions have their keys in those regions. */
function remotePeerFilter({ part }: Layout): string {
  const ids = getRemoteVoters(part).map(({ id }) => `'${id}'`);
  return ids.length === 0 ? "" : `.filter(f, !(f.substring(f.lastIndexOf(' ') + 1) in [${ids.join(", ")}]))`;
}

/** The structure that the nodes need in order to read the files. */
function structureValidations(layout: Layout) {
  const { spec } = layout;
  const labels = selectorLabels(spec);
  const [[label, value] = ["", ""]] = Object.entries(labels);
  return [
    {
      expression: `has(object.metadata.labels) && '${label}' in object.metadata.labels && object.metadata.labels['${label}'] == '${value}'`,
      message: `the label ${label} must stay ${value}: the ConfigMap belongs to that cluster`,
      reason: "Invalid",
    },
    {
      expression: "variables.keys.size() > 0",
      message: "the ConfigMap must have a key <node id>.yaml for each node: restore the missing keys",
      reason: "Invalid",
    },
    {
      expression:
        "variables.keys.all(k, object.data[k].split(" +
        `${heading})[0].contains('\\n  id: ' + k.substring(0, k.size() - 5) + '\\n'))`,
      message: "node.id must match the name of its key: each pod reads the key that has its name",
      reason: "Invalid",
    },
    {
      expression:
        "variables.parts.all(p, p[0].findAll(r'\\n    [- ] id: [a-z0-9-]+')" +
        remotePeerFilter(layout) +
        ".all(f, (f.substring(f.lastIndexOf(' ') + 1) + '.yaml') in object.data))",
      message:
        "every node listed in cluster.peers must have its own key <node id>.yaml: a node cannot start without it",
      reason: "Invalid",
    },
  ];
}
