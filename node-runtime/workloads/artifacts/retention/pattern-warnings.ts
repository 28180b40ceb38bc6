/** Finds the patterns of tag rules that match nothing. Such a rule protects or deletes less than its author expects. Pure. */
import { looksLikeRegularExpression } from "@quorumkit/schema/internal/workloads/artifacts/patterns.ts";
import type { TagSelector } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";
import { matchesAny, quote } from "../input/names.ts";
import type { Policy } from "./state.ts";

interface Unmatched {
  readonly path: string;
  readonly rule: TagSelector;
  /** The patterns that have matched nothing so far. */
  readonly patterns: Record<keyof TagSelector, readonly string[]>;
  hasRepository: boolean;
}

export class PatternWarnings {
  readonly #rules: Unmatched[];

  constructor({ retention, immutableTags = [] }: Pick<Policy, "retention" | "immutableTags">) {
    const track = (option: string, rules: readonly TagSelector[]): Unmatched[] =>
      rules.map((rule, index) => ({
        path: `${option}[${index}]`,
        rule,
        patterns: { repositories: rule.repositories, tags: rule.tags, except: rule.except ?? [] },
        hasRepository: false,
      }));
    this.#rules = [...track("retention.tags", retention.tags ?? []), ...track("immutable_tags", immutableTags)];
  }

  addRepository(name: string, tags: readonly string[]): void {
    const isUnmatched = (pattern: string): boolean => !tags.some((tag) => matchesAny([pattern], tag));
    for (const each of this.#rules.filter(({ rule }) => matchesAny(rule.repositories, name))) {
      const { patterns } = each;
      each.hasRepository = true;
      patterns.repositories = patterns.repositories.filter((pattern) => !matchesAny([pattern], name));
      patterns.tags = patterns.tags.filter(isUnmatched);
      patterns.except = patterns.except.filter(isUnmatched);
    }
  }

  /** @param onlyRepository the only repository that was added, if the others were skipped */
  list(onlyRepository: string | undefined): string[] {
    const scope = onlyRepository === undefined ? "" : ` in ${onlyRepository}`;
    return this.#rules.flatMap(({ path, patterns, hasRepository }) => {
      const warn = (field: keyof TagSelector, what: string): string[] =>
        patterns[field].map((pattern) => {
          const hint = looksLikeRegularExpression(pattern)
            ? "; it is not a regular expression, so its dot matches only a dot"
            : "";
          return `${path}.${field}: ${quote(pattern)} matches no ${what}${hint}`;
        });
      return [
        ...(onlyRepository === undefined ? warn("repositories", "repository") : []),
        ...(hasRepository ? [...warn("tags", `tag${scope}`), ...warn("except", `tag${scope}`)] : []),
      ];
    });
  }
}
