/** Compares the decision with simple models, which say what is kept now and know nothing of expiry times. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseDuration } from "@quorumkit/schema";
import { Random, testSeed } from "../../../../test/support/random.ts";
import { gracePeriod, History, hour } from "../testing/retention-history.ts";
import { type Plan, planCollection } from "./plan.ts";
import type { Policy } from "./state.ts";

const undeleteWindow = 48 * hour;
/** A pull is recorded once in this time. */
const precision = gracePeriod / 4;

function createPolicy(random: Random): Policy {
  const maybe = <Value>(value: Value) => (random.below(2) === 0 ? value : undefined);
  const keep = { keepLast: maybe(1), keepPushedWithin: "1d", keepPulledWithin: maybe("5d") };
  const tags = maybe([{ repositories: ["*"], tags: ["pr-*"], ...keep }]);
  const retention = { tags, maxAge: maybe("3d"), keepVersions: maybe(1 + random.below(4)) };
  return { retention, collection: { gracePeriod, undeleteWindow } };
}

/** Calls `check` before each garbage collection of many histories. */
function forEachRun(hasEarlierRelease: boolean, check: (history: History, policy: Policy, plan: Plan) => void): void {
  const random = new Random(testSeed);
  let deleted = 0;
  for (let round = 0; round < 60; round += 1) {
    const history = new History(random, hasEarlierRelease);
    const policy = createPolicy(random);
    for (let step = 0; step < 80; step += 1) {
      history.step();
      if (random.below(5) > 0) continue;
      const plan = planCollection(history.getState(), policy);
      check(history, policy, plan);
      history.apply(plan);
      deleted += plan.manifests.length;
    }
  }
  assert.ok(deleted > 100, "the histories delete something");
}

function close(roots: readonly string[], next: (digest: string) => readonly string[]): Set<string> {
  const reached = new Set(roots);
  for (const digest of reached) for (const each of next(digest)) reached.add(each);
  return reached;
}

function isWithin({ now }: History, duration: string | number | undefined, time = -Infinity): boolean {
  return duration !== undefined && now - time <= (typeof duration === "string" ? parseDuration(duration) : duration);
}

/** Returns the tags of images that the rule keeps. */
function listKeptTags(history: History, { retention }: Policy, usedAt: (digest: string) => number): string[] {
  const [rule] = retention.tags ?? [];
  const tags = [...history.tags].filter(([, { version }]) => version !== 0);
  const matching = tags.filter(([tag]) => rule !== undefined && tag.startsWith("pr-"));
  const newest = Math.max(...matching.map(([, { taggedAt = 0 }]) => taggedAt));
  const expired = matching.filter(
    ([, { digest, taggedAt = 0 }]) =>
      !(rule?.keepLast === 1 && taggedAt === newest) &&
      !isWithin(history, rule?.keepPushedWithin, taggedAt) &&
      !isWithin(history, rule?.keepPulledWithin, Math.max(taggedAt, usedAt(digest))),
  );
  return tags.filter((each) => !expired.includes(each)).map(([tag]) => tag);
}

/** Returns the versions that count towards `keep_versions`, which omits those whose last tag has expired. */
function listCountedVersions({ versions, manifests, tags }: History, keptTags: readonly string[]): string[] {
  return [...versions.keys()].filter((digest) => {
    const own = [...tags.keys()].filter((tag) => tags.get(tag)?.digest === digest);
    return !manifests.get(digest)?.orphaned && (own.length === 0 || own.some((tag) => keptTags.includes(tag)));
  });
}

/**
 * What the manual says, from the true times.
 * @param slack how much later than the truth the records may place a use
 */
function keepByManual(history: History, policy: Policy, keptTags: readonly string[], slack: number): Set<string> {
  const { manifests, versions, tags, real, now } = history;
  const { maxAge, keepVersions, tags: [rule] = [] } = policy.retention;
  const latest = (times: Map<string, number>, digest: string): number => {
    const below = close([digest], (each) => manifests.get(each)?.references ?? []);
    return slack + Math.max(...[...below].map((each) => times.get(each) ?? -Infinity));
  };
  const counted = listCountedVersions(history, keptTags);
  const dependents = new Map([...manifests.keys()].map((digest) => [digest, history.listDependents(digest)]));
  const hasParent = new Set([...dependents.values()].flat());
  const images = [...manifests].flatMap(([digest, { version, orphaned }]) =>
    version !== undefined || orphaned || !hasParent.has(digest) ? [digest] : [],
  );
  // A referrer that lists its subject forms a cycle, in which it is the image unless it belongs to another one.
  const owned = close(images, (digest) => dependents.get(digest) ?? []);
  const listsSubject = (digest: string) =>
    manifests.get(digest)?.references.includes(manifests.get(digest)?.subject ?? "");
  const isPart = (digest: string): boolean => hasParent.has(digest) && (owned.has(digest) || !listsSubject(digest));
  const roots = [...manifests].filter(([digest, { version, orphaned }]) => {
    const pushedAt = real.pushedAt.get(digest) ?? 0;
    if (isWithin(history, gracePeriod, slack + Math.max(pushedAt, real.pulledAt.get(digest) ?? 0))) return true;
    if (keptTags.some((tag) => tags.get(tag)?.digest === digest)) return true;
    if (version === undefined && (orphaned || isPart(digest))) return false;
    const pulledAt = latest(real.pulledAt, digest);
    if (isWithin(history, maxAge, pulledAt) || isWithin(history, rule?.keepPulledWithin, pulledAt)) return true;
    const newer = counted.filter((each) => (versions.get(each)?.createdAt ?? 0) > pushedAt).length;
    if (newer >= (keepVersions ?? Infinity) && (version !== undefined || maxAge === undefined)) return false;
    const untaggedAt = [...tags.values()].some((each) => each.version === version) ? now : real.untaggedAt.get(digest);
    if (maxAge !== undefined)
      return isWithin(history, maxAge, Math.max(latest(real.pushedAt, digest), untaggedAt ?? 0));
    return version === undefined || counted.includes(digest);
  });
  return close(
    roots.map(([digest]) => digest),
    (digest) => history.listDependents(digest),
  );
}

/** The rules of 24df093b, which read only the records that it wrote. */
function keepAsBefore(history: History, policy: Policy): Set<string> {
  const { manifests, versions, tags, links, pullsSince } = history;
  const { maxAge, keepVersions } = policy.retention;
  const usedAt = (digest: string): number => (links.get(digest)?.value.touchedAt ?? 0) + precision;
  const keptTags = listKeptTags(history, policy, (digest) => {
    const children = manifests.get(digest)?.references.filter((child) => manifests.has(child)) ?? [];
    return Math.max(pullsSince, ...[digest, ...children].map(usedAt));
  });
  const counted = listCountedVersions(history, keptTags);
  const keptVersions = counted
    .slice(-(keepVersions ?? Infinity))
    .filter((digest) => isWithin(history, maxAge ?? Infinity, versions.get(digest)?.createdAt));
  const orphans = [...manifests].flatMap(([digest, { orphaned, version }]) =>
    orphaned || (version !== undefined && !counted.includes(digest)) ? [digest] : [],
  );
  const abandoned = close(orphans, (digest) => (keptVersions.includes(digest) ? [] : history.listDependents(digest)));
  const hasPolicy = (maxAge ?? keepVersions) !== undefined;
  const roots = [
    ...keptTags.map((tag) => tags.get(tag)?.digest ?? ""),
    ...keptVersions,
    ...[...links.keys()].filter((digest) => isWithin(history, gracePeriod, usedAt(digest))),
    ...[...manifests.keys()].filter((digest) => !hasPolicy && !abandoned.has(digest)),
  ];
  return new Set([...keptTags, ...close(roots, (digest) => history.listDependents(digest))]);
}

function listDeleted({ tags, manifests, links }: Plan): string[] {
  return [...tags.map(({ tag }) => tag), ...[...manifests, ...links].map(({ digest }) => digest)];
}

test("it deletes nothing that the manual promises to keep, and keeps nothing else", () => {
  forEachRun(false, (history, policy, plan) => {
    const { manifests, tags, real } = history;
    const findKeptTags = (slack: number, times: readonly Map<string, number>[]): string[] =>
      listKeptTags(history, policy, (digest) => {
        const below = [...close([digest], (each) => manifests.get(each)?.references ?? [])];
        return slack + Math.max(...below.flatMap((each) => times.map((time) => time.get(each) ?? 0)));
      });
    const remaining = [...tags].flatMap(([tag, { version }]) =>
      version === 0 || plan.tags.some((each) => each.tag === tag) ? [] : [tag],
    );
    for (const tag of findKeptTags(0, [real.pulledAt])) assert.ok(remaining.includes(tag), `${tag} must stay`);
    const allowedTags = findKeptTags(precision, [real.pulledAt, real.pushedAt]);
    for (const tag of remaining) assert.ok(allowedTags.includes(tag), `${tag} must expire`);

    const promised = keepByManual(history, policy, remaining, 0);
    const allowed = keepByManual(history, policy, remaining, precision);
    for (const digest of manifests.keys()) {
      const isDeleted = plan.manifests.some((each) => each.digest === digest);
      assert.ok(isDeleted ? !promised.has(digest) : allowed.has(digest), `${digest}, deleted: ${isDeleted}`);
    }
  });
});

test("nothing is deleted earlier than in 24df093b, also with its records, during an upgrade and after a restore", () => {
  for (const hasEarlierRelease of [false, true]) {
    forEachRun(hasEarlierRelease, (history, policy, plan) => {
      const kept = keepAsBefore(history, policy);
      assert.deepEqual(
        listDeleted(plan).filter((item) => kept.has(item)),
        [],
      );
    });
  }
});

test("max_age counts from the loss of a tag, also if an earlier release has not recorded it", () => {
  forEachRun(true, (history, { retention }, plan) => {
    for (const { digest } of plan.manifests.filter(({ reason }) => reason.rule === "max_age")) {
      const { pushedAt, pulledAt, untaggedAt } = history.real;
      for (const times of [pushedAt, pulledAt, untaggedAt]) {
        assert.ok(!isWithin(history, retention.maxAge, times.get(digest)));
      }
    }
  });
});

test("after any number of the planned deletions, every manifest is complete, and can be undeleted for the window", () => {
  forEachRun(true, (history, _policy, plan) => {
    const remaining = new Map(history.manifests);
    for (const { digest } of plan.manifests) {
      remaining.delete(digest);
      for (const { references } of remaining.values()) assert.ok(!references.includes(digest));
    }
    const needed = [...history.manifests].flatMap(([digest, { references }]) => [digest, ...references]);
    for (const { digest } of plan.links) {
      assert.ok(!needed.includes(digest) && !isWithin(history, undeleteWindow, history.real.deletedAt.get(digest)));
    }
  });
});

test("a dry run for a future time lists all that the runs until then delete", () => {
  const random = new Random(testSeed);
  for (let round = 0; round < 60; round += 1) {
    const history = new History(random, true);
    const policy = createPolicy(random);
    for (let step = 0; step < 40; step += 1) history.step();
    const end = history.now + random.below(300 * hour);
    const announced = listDeleted(planCollection(history.getState(), policy, end));
    for (; history.now <= end; history.now += random.below(30 * hour)) {
      const plan = planCollection(history.getState(), policy);
      for (const item of listDeleted(plan)) assert.ok(announced.includes(item), item);
      history.apply(plan);
    }
  }
});
