/** Recognizes the changes to lists of rules that delete images or reject pushes. If in doubt, a change counts. Pure. */
import { coversPattern, listUncovered } from "../../kit/covers.ts";
import { parseDuration } from "../../kit/duration.ts";
import { toList } from "../../kit/entries.ts";
import type { OptionChange, Trigger } from "../../kit/impact.ts";
import { valueAt } from "../../kit/problems.ts";
import { parseSize } from "../../kit/size.ts";
import { entryAdded, entryRemoved, getValues, onlyIf, quote, removed } from "../../kit/triggers.ts";
import type { TagRule, TagSelector } from "./tag-options.ts";
import { getCachePrefix, type UpstreamOptions } from "./upstreams.ts";

function coversAll(outer: readonly string[], inner: readonly string[]): boolean {
  return listUncovered(outer, inner, coversPattern).length === 0;
}

/** Whether a name can match both lists. It may say yes although none does. */
function mayOverlap(one: readonly string[], other: readonly string[]): boolean {
  const overlaps = (left: string, right: string): boolean => {
    if (!left.includes("*") || !right.includes("*")) return coversPattern(left, right) || coversPattern(right, left);
    const [start = "", otherStart = ""] = [left, right].map((pattern) => pattern.slice(0, pattern.indexOf("*")));
    return start.startsWith(otherStart) || otherStart.startsWith(start);
  };
  return one.some((left) => other.some((right) => overlaps(left, right)));
}

function selectsAllOf(outer: TagSelector, inner: TagSelector): boolean {
  const exceptions = (outer.except ?? []).filter((pattern) => mayOverlap([pattern], inner.tags));
  return (
    coversAll(outer.repositories, inner.repositories) &&
    coversAll(outer.tags, inner.tags) &&
    coversAll(inner.except ?? [], exceptions)
  );
}

function maySelectSame(one: TagSelector, other: TagSelector): boolean {
  const isExcepted = coversAll(one.except ?? [], other.tags) || coversAll(other.except ?? [], one.tags);
  return !isExcepted && mayOverlap(one.repositories, other.repositories) && mayOverlap(one.tags, other.tags);
}

/** Returns one selector for each combination of a repository and a tag pattern, because different rules may cover them. */
function splitSelector(selector: TagSelector): TagSelector[] {
  return selector.repositories.flatMap((repository) =>
    selector.tags.map((tag) => ({ ...selector, repositories: [repository], tags: [tag] })),
  );
}

function listUnselected(outer: readonly TagSelector[], inner: readonly TagSelector[]): TagSelector[] {
  return inner.flatMap(splitSelector).filter((part) => !outer.some((rule) => selectsAllOf(rule, part)));
}

function toMilliseconds(duration: string | undefined): number {
  return duration === undefined ? 0 : parseDuration(duration);
}

/** `keep_last` counts all matching tags, so a rule that matches more of them keeps fewer of the old ones. */
function keepsAsMuch(now: TagRule, old: TagRule): boolean {
  return (
    (old.keepLast === undefined || ((now.keepLast ?? 0) >= old.keepLast && selectsAllOf(old, now))) &&
    toMilliseconds(now.keepPushedWithin) >= toMilliseconds(old.keepPushedWithin) &&
    toMilliseconds(now.keepPulledWithin) >= toMilliseconds(old.keepPulledWithin)
  );
}

function describeSelectors(selectors: readonly TagSelector[]): string {
  const phrases = selectors.map(({ tags, repositories }) => `${quote(tags)} in ${quote(repositories)}`);
  return [...new Set(phrases)].join(" and ");
}

function getRetention(change: OptionChange): { hasTagRules: boolean; expiresUntagged: boolean } {
  const get = (name: string): unknown => getValues(change, `artifacts.retention.${name}`)[1];
  return {
    hasTagRules: toList(get("tags")).length > 0,
    expiresUntagged: (get("maxAge") ?? get("keepVersions")) !== undefined,
  };
}

/** A rule both expires the tags that it matches and keeps some from the other rules, so removing one can delete too. */
export const tagRulesTightened: Trigger = {
  label: "a rule matches more tags or keeps fewer",
  describe: (change) => {
    const before = toList<TagRule>(change.before);
    const after = toList<TagRule>(change.after);
    const losesTags = (old: TagRule): boolean => {
      const successors = after.filter((rule) => keepsAsMuch(rule, old));
      const isKeptFrom = (rule: TagRule): boolean =>
        successors.some((successor) => selectsAllOf(successor, old) || selectsAllOf(successor, rule));
      return after.some((rule) => maySelectSame(rule, old) && !isKeptFrom(rule));
    };
    // `keep_pulled_within` also keeps the untagged images of the rule's repositories.
    const losesImages = ({ repositories, keepPulledWithin }: TagRule): boolean => {
      const successors = after.filter(
        (rule) => toMilliseconds(rule.keepPulledWithin) >= toMilliseconds(keepPulledWithin),
      );
      const isKept = coversAll(
        successors.flatMap((rule) => rule.repositories),
        repositories,
      );
      return keepPulledWithin !== undefined && getRetention(change).expiresUntagged && !isKept;
    };
    const affected = [
      ...listUnselected(before, after),
      ...before.filter((rule) => losesTags(rule) || losesImages(rule)),
    ];
    return affected.length === 0 ? undefined : `${change.subject} keeps less of ${describeSelectors(affected)}`;
  },
};

function immutabilityLost(label: string, matters: (lost: TagSelector, change: OptionChange) => boolean): Trigger {
  const describe = (change: OptionChange): string | undefined => {
    const lost = listUnselected(toList(change.after), toList(change.before)).filter((each) => matters(each, change));
    return lost.length === 0 ? undefined : `The tags ${describeSelectors(lost)} are no longer immutable`;
  };
  return { label, describe };
}

export const immutableTagsReduced: Trigger = immutabilityLost("reduced", () => true);

export const immutableTagsExpire: Trigger = immutabilityLost(
  "reduced by tags that a retention rule matches",
  (lost, change) =>
    toList<TagRule>(getValues(change, "artifacts.retention.tags")[1]).some((rule) => maySelectSame(rule, lost)),
);

/** Without `max_age`, an image goes with its last expired tag, and `keep_versions` also applies to pushes by digest. */
export const maxAgeRemoved: Trigger = onlyIf(
  "`keep_versions` or `tags` is set",
  (change) => Object.values(getRetention(change)).includes(true),
  removed,
);

interface Quota {
  repositories: string[];
  maxSize: string;
}

export const quotaTightened: Trigger = {
  label: "a quota is added, lowered or shared by more repositories",
  describe: ({ before, after }) => {
    const isImplied = ({ repositories, maxSize }: Quota): boolean =>
      toList<Quota>(before).some(
        (old) => coversAll(old.repositories, repositories) && parseSize(old.maxSize) <= parseSize(maxSize),
      );
    const limits = toList<Quota>(after)
      .filter((quota) => !isImplied(quota))
      .map(({ repositories, maxSize }) => `${quote(repositories)} to ${maxSize}`);
    return limits.length === 0 ? undefined : `A storage quota now limits ${limits.join(" and ")}`;
  },
};

/** The cache of a removed upstream becomes ordinary repositories, to which the retention rules apply. */
export const cacheExpires: Trigger = entryRemoved("removed while retention is configured", {
  label: "whose prefix a retention rule can match",
  matches: (upstream, change) => {
    const cache = [`${getCachePrefix(upstream as UpstreamOptions)}*`];
    const rules = toList<TagRule>(getValues(change, "artifacts.retention.tags")[1]);
    return getRetention(change).expiresUntagged || rules.some(({ repositories }) => mayOverlap(repositories, cache));
  },
});

export const unprefixedUpstreamAdded: Trigger = entryAdded("added with unprefixed_repositories", {
  label: "with `unprefixed_repositories`",
  matches: (upstream) => valueAt(upstream, ["unprefixedRepositories"]) !== undefined,
});

const listsWithRepositories = [
  "artifacts.immutableTags",
  "artifacts.retention.tags",
  "artifacts.quotas",
  "security.apiKeys",
];

/** Only the old config counts, because the new one may name the prefix to configure the cache. */
function hasLocalRepositories(upstream: unknown, change: OptionChange): boolean {
  const getOld = (path: string): unknown[] => toList(getValues(change, path)[0]);
  const ofEntries = listsWithRepositories.flatMap(getOld).flatMap((entry) => toList(valueAt(entry, ["repositories"])));
  const prefix = getCachePrefix(upstream as UpstreamOptions);
  return [...ofEntries, ...getOld("artifacts.publicRepositories")].some((name) => String(name).startsWith(prefix));
}

export const collidingUpstreamAdded: Trigger = entryAdded(
  "added although repositories with that prefix are configured",
  {
    label: "whose prefix a key, a rule, a quota or `public_repositories` already names",
    matches: hasLocalRepositories,
  },
);

export const otherUpstreamAdded: Trigger = entryAdded("added", {
  label: "with any other prefix",
  matches: (upstream, change) => !hasLocalRepositories(upstream, change),
});
