/** Kubernetes label selectors. */
import { mapAt } from "@quorumkit/schema";

type Labels = Readonly<Record<string, string>>;

/** The empty selector matches everything. The selector may come from a third party and have any shape. */
export function matchesSelector(selector: unknown, labels: Labels): boolean {
  const { matchLabels, matchExpressions } = mapAt(selector);
  const expressions: readonly unknown[] = Array.isArray(matchExpressions) ? matchExpressions : [];
  return (
    Object.entries(mapAt(matchLabels)).every(([key, value]) => labels[key] === value) &&
    expressions.every((expression) => matchesExpression(mapAt(expression), labels))
  );
}

function matchesExpression({ key, operator, values }: Readonly<Record<string, unknown>>, labels: Labels): boolean {
  const value = labels[typeof key === "string" ? key : ""];
  const isListed = value !== undefined && Array.isArray(values) && values.includes(value);
  switch (operator) {
    case "In":
      return isListed;
    case "NotIn":
      return !isListed;
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    default:
      return false;
  }
}
