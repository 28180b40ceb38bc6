/** Finds changed alerts and dashboards in the files and objects of a cluster's monitoring services. */
import { canonicalJson, isMap, readLocated } from "@quorumkit/schema";
import type { NamedChanges } from "../report.ts";
import type { Step } from "./steps.ts";

interface Watched {
  alerts: NamedChanges;
  dashboards: NamedChanges;
}

/** Returns the names of added, changed and removed alerts and dashboards. */
export function watchedBy(steps: readonly Pick<Step, "old" | "new" | "becomes">[]): Watched {
  const changed = steps.filter(({ becomes }) => becomes !== "same");
  const [before, after] = [
    changed.flatMap((step) => definedIn(step.old)),
    changed.flatMap((step) => (step.becomes === "delete" ? [] : definedIn(step.new))),
  ];
  const compare = (kind: Defined["kind"]) => compareNamed(namesOf(before, kind), namesOf(after, kind));
  return { alerts: compare("alert"), dashboards: compare("dashboard") };
}

/** Diffs two maps by key. */
export function compareNamed(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): NamedChanges {
  const those = (names: Iterable<string>, accept: (name: string) => boolean) => [...names].filter(accept).sort();
  return {
    added: those(after.keys(), (name) => !before.has(name)),
    changed: those(after.keys(), (name) => before.has(name) && before.get(name) !== after.get(name)),
    removed: those(before.keys(), (name) => !after.has(name)),
  };
}

interface Defined {
  kind: "alert" | "dashboard";
  name: string;
  text: string;
}

/** Several rules with different severities can share one name. */
function namesOf(defined: readonly Defined[], kind: Defined["kind"]): Map<string, string> {
  const names = new Map<string, string>();
  for (const each of defined.filter((one) => one.kind === kind)) {
    names.set(each.name, `${names.get(each.name) ?? ""}${each.text}`);
  }
  return names;
}

/** Service files are in `files`, ConfigMap files in `data`, and Prometheus Operator rules in `spec`. */
function definedIn({ files, data, spec }: Step["old"]): Defined[] {
  const texts = [files, data].filter(isMap).flatMap((map) => Object.entries(map));
  return [
    ...(isMap(spec) ? alertsOf(spec) : []),
    ...texts.flatMap(([name, text]) => (typeof text === "string" ? definedInFile(name, text) : [])),
  ];
}

function definedInFile(name: string, text: string): Defined[] {
  if (/\.ya?ml$/.test(name) && text.includes("alert:")) return alertsOf(readLocated(text).value);
  if (!name.endsWith(".json") || !text.includes('"panels"')) return [];
  const board = readLocated(text).value;
  return isMap(board) && typeof board["title"] === "string"
    ? [{ kind: "dashboard", name: board["title"], text: canonicalJson(board) }]
    : [];
}

function alertsOf(rules: unknown): Defined[] {
  const groups = isMap(rules) && Array.isArray(rules["groups"]) ? rules["groups"].filter(isMap) : [];
  return groups
    .flatMap(({ rules: inner }) => (Array.isArray(inner) ? inner.filter(isMap) : []))
    .flatMap((rule) =>
      typeof rule["alert"] === "string"
        ? [{ kind: "alert" as const, name: rule["alert"], text: canonicalJson(rule) }]
        : [],
    );
}
