/** Finds tag and repository patterns that were written as regular expressions. */
import type { Rule, Violation } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";

/** A dot after a digit or a wildcard is part of a version, as in `v1.*` and `v*.*.*`. */
const anyCharacters = /(?<![\d*])\.\*/;

/** The formats reject every operator of regular expressions except `.*`. */
export function looksLikeRegularExpression(pattern: string): boolean {
  return anyCharacters.test(pattern);
}

type PatternList = [path: string, patterns: readonly string[] | undefined];

function listPatterns(artifacts: SharedConfig["artifacts"]): PatternList[] {
  const { publicRepositories, placement, immutableTags, retention, quotas, upstreams, ollamaKeys } = artifacts;
  const inItems = <Field extends string>(
    list: string,
    items: readonly Partial<Record<NoInfer<Field>, readonly string[] | undefined>>[] | undefined,
    ...fields: Field[]
  ): PatternList[] =>
    (items ?? []).flatMap((item, index) =>
      fields.map((field): PatternList => [`${list}.${index}.${field}`, item[field]]),
    );
  return [
    ["publicRepositories", publicRepositories],
    ["placement.sensitiveRepositories", placement.sensitiveRepositories],
    ["placement.complianceRepositories", placement.complianceRepositories],
    ...inItems("immutableTags", immutableTags, "repositories", "tags", "except"),
    ...inItems("retention.tags", retention.tags, "repositories", "tags", "except"),
    ...inItems("quotas", quotas, "repositories"),
    ...inItems("upstreams", upstreams, "repositories", "unprefixedRepositories"),
    ...inItems("ollamaKeys", ollamaKeys, "repositories"),
  ];
}

function describePattern(path: string, pattern: string): Violation {
  const want = JSON.stringify(pattern.replaceAll(new RegExp(anyCharacters, "g"), "*"));
  const problem = `${JSON.stringify(pattern)} is not read as a regular expression, so its dot matches only a dot`;
  return { path, message: `${problem}. Fix: use ${want}, in which * matches any characters`, want };
}

export const patternRule: Rule<SharedConfig> = {
  id: "artifact-patterns-are-wildcards",
  severity: "warning",
  description:
    "Tag and repository patterns are not regular expressions: `*` matches any characters, and a dot only a dot.",
  reads: ["artifacts"],
  check: ({ artifacts }) =>
    listPatterns(artifacts).flatMap(([path, patterns = []]) =>
      patterns.flatMap((pattern, index) =>
        looksLikeRegularExpression(pattern) ? [describePattern(`artifacts.${path}.${index}`, pattern)] : [],
      ),
    ),
  counterexample: { artifacts: { immutable_tags: [{ repositories: ["*"], tags: ["v.*"] }] } },
};
