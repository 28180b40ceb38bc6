/** Parses a PromQL expression and infers the labels of its result. */
import { listMetrics, type SystemName } from "@quorumkit/schema";
import { parser } from "@prometheus-io/lezer-promql";
import type { SyntaxNode } from "@lezer/common";

/** The labels of each series, by series name. */
export type KnownSeries = ReadonlyMap<string, ReadonlySet<string>>;

const targetLabels = ["cluster", "job", "instance"];

/** Returns the series of a system's metrics. A histogram has three. */
export function knownMetrics(system: SystemName): Map<string, ReadonlySet<string>> {
  const known = new Map<string, ReadonlySet<string>>();
  for (const { name, definition } of listMetrics(system)) {
    const labels = [...targetLabels, ...definition.labels];
    if (definition.type === "histogram") {
      known.set(`${name}_bucket`, new Set([...labels, "le"]));
      known.set(`${name}_sum`, new Set(labels));
      known.set(`${name}_count`, new Set(labels));
    } else known.set(name, new Set(labels));
  }
  return known;
}

/** Undefined for a scalar, which has no labels and matches everything. */
export type ResultLabels = ReadonlySet<string> | undefined;

/** Infers the labels of an expression's result. Throws on invalid PromQL and on unknown metrics or labels. */
export function resultLabels(expression: string, known: KnownSeries): ResultLabels {
  const tree = parser.parse(expression);
  tree.iterate({
    enter: (node) => {
      if (node.type.isError) throw new Error(`no PromQL at ${node.from}: ${expression}`);
    },
  });
  const text = (node: SyntaxNode) => expression.slice(node.from, node.to);
  const labelsIn = (node: SyntaxNode | null) => node?.getChildren("LabelName").map(text) ?? [];

  const stringLiterals = (node: SyntaxNode | null): string[] => {
    const found: string[] = [];
    for (let child = node?.firstChild ?? null; child !== null; child = child.nextSibling) {
      if (child.type.name === "StringLiteral") found.push(text(child).slice(1, -1));
      if (child.type.name === "FunctionCallBody") found.push(...stringLiterals(child));
    }
    return found;
  };

  const read = (node: SyntaxNode): ResultLabels => {
    const { name } = node.type;
    if (name === "VectorSelector") return readSelector(node);
    if (name === "AggregateExpr") return readAggregate(node);
    if (name === "FunctionCall") return readCall(node);
    if (name === "BinaryExpr") return readBinary(node);
    if (name === "NumberDurationLiteral") return undefined;
    // Parentheses, ranges and offsets have the labels of their inner expression.
    const inner = children(node)[0];
    if (inner === undefined) throw new Error(`${name} is not known to this test: ${text(node)}`);
    return read(inner);
  };

  const readSelector = (node: SyntaxNode): ReadonlySet<string> => {
    const identifier = node.getChild("Identifier");
    const metric = identifier === null ? "" : text(identifier);
    const labels = known.get(metric);
    if (labels === undefined) throw new Error(`there is no metric ${metric}: ${expression}`);
    const matchers = node.getChild("LabelMatchers")?.getChildren("UnquotedLabelMatcher") ?? [];
    requireLabels(matchers.flatMap(labelsIn), labels, metric);
    return labels;
  };

  const readAggregate = (node: SyntaxNode): ReadonlySet<string> => {
    const by = labelsIn(node.getChild("AggregateModifier")?.getChild("GroupingLabels") ?? null);
    const body = node.getChild("FunctionCallBody");
    const inner = body === null ? undefined : read(firstChildExpression(body));
    requireLabels(by, inner, text(node));
    return new Set(by);
  };

  const readCall = (node: SyntaxNode): ResultLabels => {
    const called = node.getChild("FunctionIdentifier");
    const body = node.getChild("FunctionCallBody");
    const argumentLabels = (body === null ? [] : children(body)).map(read).find((labels) => labels !== undefined);
    switch (called === null ? "" : text(called)) {
      case "time":
        return undefined;
      case "vector":
        return new Set();
      case "absent":
        // absent() keeps only the labels of equality matchers.
        return new Set(["cluster", "job"]);
      case "histogram_quantile":
        requireLabels(["le"], argumentLabels, text(node));
        return new Set([...(argumentLabels ?? [])].filter((label) => label !== "le"));
      case "label_replace":
        // The first string is the destination label; the others are the replacement and its source.
        return new Set([...(argumentLabels ?? []), ...stringLiterals(body).slice(0, 1)]);
      default:
        return argumentLabels;
    }
  };

  const readBinary = (node: SyntaxNode): ResultLabels => {
    const [left, right] = children(node).map(read);
    if (left === undefined || right === undefined) return left ?? right;
    const on = labelsIn(node.getChild("MatchingModifierClause")?.getChild("GroupingLabels") ?? null);
    const isSet = ["And", "Or", "Unless"].some((operator) => node.getChild(operator) !== null);
    if (on.length === 0) {
      if (!sameLabels(left, right)) throw new Error(`the two sides have different labels: ${text(node)}`);
      return left;
    }
    requireLabels(on, left, text(node));
    requireLabels(on, right, text(node));
    return isSet ? left : new Set(on);
  };

  const requireLabels = (labels: readonly string[], available: ResultLabels, where: string): void => {
    const missing = labels.filter((label) => available?.has(label) !== true);
    if (missing.length > 0) throw new Error(`${missing.join(", ")} is no label of ${where}`);
  };

  const top = tree.topNode.firstChild;
  if (top === null) throw new Error("an empty expression");
  return read(top);
}

const expressions = new Set([
  "VectorSelector",
  "MatrixSelector",
  "AggregateExpr",
  "FunctionCall",
  "BinaryExpr",
  "ParenExpr",
  "OffsetExpr",
  "UnaryExpr",
  "SubqueryExpr",
  "StepInvariantExpr",
  "NumberDurationLiteral",
]);

/** Returns the direct subexpressions of a node. */
function children(node: SyntaxNode): SyntaxNode[] {
  const found: SyntaxNode[] = [];
  for (let child = node.firstChild; child !== null; child = child.nextSibling) {
    if (expressions.has(child.type.name)) found.push(child);
    // Arguments after the first are in a nested body.
    else if (child.type.name === "FunctionCallBody") found.push(...children(child));
  }
  return found;
}

function firstChildExpression(node: SyntaxNode): SyntaxNode {
  const [child] = children(node);
  if (child === undefined) throw new Error("an aggregation of nothing");
  return child;
}

function sameLabels(left: ReadonlySet<string>, right: ReadonlySet<string>): boolean {
  return left.size === right.size && [...left].every((label) => right.has(label));
}
