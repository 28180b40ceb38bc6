/** Finds changed alerts and dashboards in the files and objects of a cluster's monitoring services. */
import { canonicalJson, isMap, mapAt, readLocated } from "@quorumkit/schema";
import { listMaps } from "@quorumkit/schema/internal/kit/maps.ts";
import type { NamedChanges } from "../report.ts";
import type { Step } from "./steps.ts";

export function findMonitoringChanges(
  steps: readonly Pick<Step, "old" | "new" | "action">[],
): Record<"alerts" | "dashboards", NamedChanges> {
  const changed = steps.filter(({ action }) => action !== "same");
  const before = changed.flatMap((step) => findDefinitions(step.old));
  const after = changed.flatMap((step) => (step.action === "delete" ? [] : findDefinitions(step.new)));
  const compare = (kind: Definition["kind"]) => compareNamed(indexByName(before, kind), indexByName(after, kind));
  return { alerts: compare("alert"), dashboards: compare("dashboard") };
}

export function compareNamed(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): NamedChanges {
  const select = (names: Iterable<string>, accept: (name: string) => boolean) => [...names].filter(accept).sort();
  return {
    added: select(after.keys(), (name) => !before.has(name)),
    changed: select(after.keys(), (name) => before.has(name) && before.get(name) !== after.get(name)),
    removed: select(before.keys(), (name) => !after.has(name)),
  };
}

interface Definition {
  kind: "alert" | "dashboard";
  name: string;
  text: string;
}

/** Several rules with different severities can share one name. */
function indexByName(definitions: readonly Definition[], kind: Definition["kind"]): Map<string, string> {
  const names = new Map<string, string>();
  for (const each of definitions.filter((one) => one.kind === kind)) {
    names.set(each.name, `${names.get(each.name) ?? ""}${each.text}`);
  }
  return names;
}

/** Service files are in `files`, ConfigMap files in `data`, and Prometheus Operator rules in `spec`. */
function findDefinitions({ files, data, spec }: Step["old"]): Definition[] {
  const texts = [files, data].filter(isMap).flatMap((map) => Object.entries(map));
  return [
    ...extractAlerts(spec),
    ...texts.flatMap(([name, text]) => (typeof text === "string" ? parseDefinitions(name, text) : [])),
  ];
}

function parseDefinitions(name: string, text: string): Definition[] {
  if (/\.ya?ml$/.test(name) && text.includes("alert:")) return extractAlerts(readLocated(text).value);
  if (!name.endsWith(".json") || !text.includes('"panels"')) return [];
  const dashboard = readLocated(text).value;
  return isMap(dashboard) && typeof dashboard["title"] === "string"
    ? [{ kind: "dashboard", name: dashboard["title"], text: canonicalJson(dashboard) }]
    : [];
}

function extractAlerts(file: unknown): Definition[] {
  const rules = listMaps(mapAt(file)["groups"]).flatMap((group) => listMaps(group["rules"]));
  return rules.flatMap((rule) =>
    typeof rule["alert"] === "string" ? [{ kind: "alert", name: rule["alert"], text: canonicalJson(rule) }] : [],
  );
}
