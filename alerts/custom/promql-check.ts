/**
 * Checks a PromQL expression before Prometheus loads it. The Lezer grammar has no types and follows the latest release, so
 * this adds the type rules, and accepts only what both Prometheus 2.53 and 3 accept without feature flags.
 */
import { parser } from "@prometheus-io/lezer-promql";

type Node = ReturnType<typeof parser.parse>["topNode"];
type ValueType = "instant vector" | "range vector" | "scalar" | "string";

const vector = "instant vector";
const range = "range vector";
const scalar = "scalar";
const string = "string";

interface Signature {
  args: readonly ValueType[];
  /** The type of further arguments, and the maximum number of them. */
  optional?: readonly [ValueType, number];
  result?: ValueType;
}

const signatureGroups: readonly (readonly [string, Signature])[] = [
  ["avg count group max min stddev stdvar sum", { args: [vector] }],
  ["abs absent ceil exp floor ln log10 log2 sgn sort sort_desc sqrt timestamp", { args: [vector] }],
  ["acos acosh asin asinh atan atanh cos cosh deg rad sin sinh tan tanh", { args: [vector] }],
  ["histogram_avg histogram_count histogram_stddev histogram_stdvar histogram_sum", { args: [vector] }],
  ["changes delta deriv idelta increase irate rate resets", { args: [range] }],
  ["absent_over_time avg_over_time count_over_time last_over_time max_over_time min_over_time", { args: [range] }],
  ["present_over_time stddev_over_time stdvar_over_time sum_over_time", { args: [range] }],
  ["day_of_month day_of_week day_of_year days_in_month hour minute month year", { args: [], optional: [vector, 1] }],
  ["bottomk histogram_quantile quantile topk", { args: [scalar, vector] }],
  ["clamp", { args: [vector, scalar, scalar] }],
  ["clamp_max clamp_min", { args: [vector, scalar] }],
  ["count_values", { args: [string, vector] }],
  ["histogram_fraction", { args: [scalar, scalar, vector] }],
  ["label_join", { args: [vector, string, string], optional: [string, Infinity] }],
  ["label_replace", { args: [vector, string, string, string, string] }],
  ["pi time", { args: [], result: scalar }],
  ["predict_linear", { args: [range, scalar] }],
  ["quantile_over_time", { args: [scalar, range] }],
  ["round", { args: [vector], optional: [scalar, 1] }],
  ["scalar", { args: [vector], result: scalar }],
  ["vector", { args: [scalar] }],
];
const signatures = new Map(signatureGroups.flatMap(([names, one]) => names.split(" ").map((name) => [name, one])));

const comparisons: ReadonlySet<string> = new Set(["==", "!=", "<", "<=", ">", ">="]);
const setOperators: ReadonlySet<string> = new Set(["and", "or", "unless"]);
const arithmetic: ReadonlySet<string> = new Set(["+", "-", "*", "/", "%", "^", "atan2"]);

/** Words that some Prometheus versions do not accept as a name. */
const reservedWords = /^(?:atan2|inf|nan|without)$/i;
const numberPattern = /^[+-]?\s*(?:(?:\d{1,18}(?:\.\d+)?|\.\d+)(?:e[+-]?\d{1,2})?|inf|nan)$/i;
/** Not zero, and short enough not to overflow. */
const durationPattern = /^(?=.*[1-9])(?:\d{1,2}y|\d{1,3}w|\d{1,4}d|\d{1,5}h|\d{1,7}m?s|\d{1,7}m)+$/;
const quotedPattern = /^(["'])(?:(?!\1)[^\\\n]|\\[abfnrtv\\]|\\\1)*\1$/;

/** @throws SyntaxError that describes the first problem */
export function checkPromql(source: string): void {
  const tree = parser.parse(source);
  tree.iterate({
    enter: ({ type, from }) => {
      if (type.isError) fail(`syntax error or unknown function at character ${from + 1}`);
    },
  });
  const code = source.replaceAll(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*/g, " ");
  if (/[^\t\n -~]/.test(code) || /[\r\uFFFD\p{Cs}]/u.test(source))
    fail("it contains an invalid or invisible character");
  const type = new TypeChecker(source).typeOf(operand(tree.topNode));
  if (type !== vector) fail(`its result has the type ${type}, but an alert needs an instant vector`);
}

class TypeChecker {
  readonly #source: string;

  constructor(source: string) {
    this.#source = source;
  }

  typeOf(node: Node): ValueType {
    switch (node.name) {
      case "NumberDurationLiteral":
        this.#checkNumber(node);
        return scalar;
      case "StringLiteral":
        this.#unquote(node);
        return string;
      case "ParenExpr":
        return this.typeOf(operand(node));
      case "UnaryExpr":
        return this.#expect(operand(node), vector, scalar);
      case "VectorSelector":
        return this.#selector(node);
      case "MatrixSelector":
      case "SubqueryExpr":
        return this.#range(node);
      case "OffsetExpr":
      case "StepInvariantExpr":
        return this.#modifier(node);
      case "AggregateExpr":
      case "FunctionCall":
        return this.#call(node);
      case "BinaryExpr":
        return this.#binary(node);
      default:
        return fail(`${this.#text(node)} is not supported`);
    }
  }

  #expect(node: Node, ...types: ValueType[]): ValueType {
    const type = this.typeOf(node);
    if (!types.includes(type)) fail(`${this.#text(node)} has the type ${type}, expected ${types.join(" or ")}`);
    return type;
  }

  #selector(node: Node): ValueType {
    const name = node.getChild("Identifier");
    if (name !== null && reservedWords.test(this.#text(name))) fail(`${this.#text(name)} is a reserved word`);
    const matchesEmpty = children(node.getChild("LabelMatchers")).map((matcher) => {
      const [label, operator, literal] = children(matcher);
      if (label?.name !== "LabelName" || operator === undefined || literal === undefined) {
        return fail("quoted names are not supported");
      }
      if (name !== null && this.#text(label) === "__name__") fail(`${this.#text(node)} sets the metric name twice`);
      const match = this.#text(operator);
      const value = this.#unquote(literal);
      return (match.endsWith("~") ? compileRegex(value).test("") : value === "") !== match.startsWith("!");
    });
    if (name === null && !matchesEmpty.includes(false)) fail(`${this.#text(node)} needs a metric name`);
    return vector;
  }

  #range(node: Node): ValueType {
    const inner = operand(node);
    const allowed = node.name === "MatrixSelector" ? inner.name === "VectorSelector" : !isOperation(inner);
    if (!allowed) fail(`a range cannot follow ${this.#text(inner)}; use a subquery, such as (a + b)[5m:]`);
    this.#expect(inner, vector);
    if (node.getChild("LineComment") !== null) fail("a comment next to a range is not supported");
    for (const duration of node.getChildren("DurationExpr")) this.#checkDuration(duration);
    return range;
  }

  /** Checks `offset` or `@`. */
  #modifier(node: Node): ValueType {
    const [inner, timestamp] = node.getChildren("Expr");
    const offset = node.getChild("OffsetDurationExpr");
    const negated = offset !== null && /^-\d/.test(this.#text(offset)) ? offset.getChild("OffsetDurationExpr") : null;
    if (offset !== null) this.#checkDuration(negated ?? offset);
    if (timestamp !== undefined && !/^\d{1,12}(?:\.\d+)?$/.test(this.#text(timestamp))) fail("@ needs a Unix time");
    if (timestamp !== undefined) this.#checkNumber(timestamp);
    // Lezer applies a modifier to the whole operation, and Prometheus to its last operand.
    let target = inner;
    while (target !== undefined && isOperation(target)) target = target.getChildren("Expr").at(-1);
    if (target !== undefined && target.name !== node.name && /^(?:Offset|StepInvariant)Expr$/.test(target.name)) {
      target = operand(target);
    }
    if (!/Selector$|^Subquery/.test(target?.name ?? "")) fail("offset and @ must directly follow a selector, once");
    return this.typeOf(operand(node));
  }

  #call(node: Node): ValueType {
    const written = this.#text(node.firstChild ?? node);
    const name = node.name === "AggregateExpr" ? written.toLowerCase() : written;
    const { args, optional, result = vector } = signatures.get(name) ?? fail(`the function ${name} is not supported`);
    const [optionalType = vector, optionalCount = 0] = optional ?? [];
    const given = node.getChild("FunctionCallBody")?.getChildren("Expr") ?? [];
    if (given.length < args.length || given.length > args.length + optionalCount) {
      fail(`${name} has the wrong number of arguments`);
    }
    for (const [index, argument] of given.entries()) this.#expect(argument, args[index] ?? optionalType);
    this.#labels(node.getChild("AggregateModifier")?.getChild("GroupingLabels"));
    return result;
  }

  #binary(node: Node): ValueType {
    const operator = this.#text(children(node)[1] ?? node).toLowerCase();
    const isSet = setOperators.has(operator);
    if (!(isSet || comparisons.has(operator) || arithmetic.has(operator)) || node.getChild("FillModifier") !== null) {
      fail(`${this.#text(node)} is not supported`);
    }
    const matching = node.getChild("MatchingModifierClause");
    const allowed: ValueType[] = isSet || matching !== null ? [vector] : [vector, scalar];
    const types = node.getChildren("Expr").map((side) => this.#expect(side, ...allowed));
    const result = types.includes(vector) ? vector : scalar;
    const isBool = node.getChild("BoolModifier") !== null;
    if (isBool && !comparisons.has(operator)) fail("bool must follow a comparison");
    if (!isBool && comparisons.has(operator) && result === scalar) fail("a comparison of two scalars needs bool");
    if (matching !== null) this.#checkMatching(matching, isSet);
    return result;
  }

  #checkMatching(node: Node, isSet: boolean): void {
    if (isSet && (node.getChild("GroupLeft") ?? node.getChild("GroupRight")) !== null) {
      fail("and, or and unless allow no group_left or group_right");
    }
    const [matched = [], copied = []] = node.getChildren("GroupingLabels").map((labels) => this.#labels(labels));
    const both = node.getChild("On") === null ? undefined : matched.find((label) => copied.includes(label));
    if (both !== undefined) fail(`the label ${both} is in both on and group_left or group_right`);
  }

  #labels(node: Node | null | undefined): string[] {
    return children(node).map((label) => {
      const name = this.#text(label);
      if (label.name !== "LabelName" || reservedWords.test(name)) fail(`${name} is not supported as a label name`);
      return name;
    });
  }

  #checkNumber(node: Node): void {
    if (this.#isToken(node, numberPattern)) return;
    fail(`${this.#text(node)} must be a plain number; write durations in seconds`);
  }

  #checkDuration(node: Node): void {
    if (!this.#isToken(node, durationPattern)) fail(`${this.#text(node)} must be a duration with a unit, such as 5m`);
  }

  /** Lezer also ends a number in the middle of a word, as in `5mor`. */
  #isToken(node: Node, pattern: RegExp): boolean {
    return pattern.test(this.#text(node)) && !/[\w.]/.test(this.#source.charAt(node.to));
  }

  #unquote(node: Node): string {
    const text = this.#text(node);
    if (text.startsWith("`")) return text.slice(1, -1);
    if (!quotedPattern.test(text)) fail(`the string ${text} is not closed, or has a backslash that must be doubled`);
    return text.slice(1, -1).replaceAll(/\\(.)/g, (_, escaped: string) => (/\w/.test(escaped) ? "\t" : escaped));
  }

  #text({ from, to }: Node): string {
    return this.#source.slice(from, to);
  }
}

/** Compiles the part of the RE2 syntax that JavaScript shares. */
function compileRegex(pattern: string): RegExp {
  const unsupported = (): never => fail(`the regular expression ${pattern} is invalid or not supported`);
  const source = pattern.replace(/^\(\?i\)/, "").replaceAll(/\\(.)/gs, (escape, character: string) => {
    if (/[dDsSwW]/.test(character)) return escape;
    return /[!-/:-@[-`{-~]/.test(character) ? `\\x${character.charCodeAt(0).toString(16)}` : unsupported();
  });
  // RE2 limits the product of nested repetition counts.
  const counts = (regex: RegExp) => [...source.matchAll(regex)].map(([, count]) => Math.max(1, Number(count)));
  const inner = Math.max(1, ...counts(/(?<!\))\{(?:\d+,)?(\d+),?\}/g));
  const repetitions = counts(/\)\{(?:\d+,)?(\d+),?\}/g).reduce((product, count) => product * count, inner);
  if (repetitions > 1_000 || /\(\?(?!:)|\[\^?\]|\[:/.test(source)) unsupported();
  try {
    // Compiled alone first, because the anchoring group could balance stray parentheses.
    return new RegExp(`^(?:${new RegExp(source, "u").source})$`, "u");
  } catch {
    return unsupported();
  }
}

function children(node: Node | null | undefined): Node[] {
  const found: Node[] = [];
  for (let child = node?.firstChild ?? null; child !== null; child = child.nextSibling) {
    if (child.name !== "LineComment") found.push(child);
  }
  return found;
}

function operand(node: Node): Node {
  return node.getChild("Expr") ?? fail("it is empty");
}

function isOperation({ name }: Node): boolean {
  return name === "BinaryExpr" || name === "UnaryExpr";
}

function fail(reason: string): never {
  throw new SyntaxError(reason);
}
