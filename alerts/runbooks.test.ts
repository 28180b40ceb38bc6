import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { systemNames, systems } from "@quorumkit/schema";
import { alertRules, runbookBase } from "./alert-rules.ts";
import { parseAlertKey } from "./rule.ts";
import { knownMetrics, resultLabels } from "./testing/expression.ts";
import { allAlertKeys } from "./testing/promtool.ts";
import { sampleInput, createSample } from "./testing/sample.ts";

const docs = join(import.meta.dirname, "..", "docs");
const folder = join(docs, "runbooks");
const pages = readdirSync(folder)
  .filter((file) => file.endsWith(".md") && file !== "README.md")
  .map((file) => ({ name: file.replace(/\.md$/, ""), text: readFileSync(join(folder, file), "utf8") }));
/** The API operations of all systems, by path and method. */
const api: Record<string, Record<string, unknown>> = Object.assign(
  {},
  ...["openapi.json", "openapi-ollamamax.json", "openapi-grape.json", "openapi-maif.json"].map(
    (file) => (JSON.parse(readFileSync(join(docs, file), "utf8")) as { paths: Record<string, object> }).paths,
  ),
) as Record<string, Record<string, unknown>>;

/** The severities that each alert's runbook must list. */
const severities = Map.groupBy(
  allAlertKeys(createSample(sampleInput("coordinator"))).map(parseAlertKey),
  ({ name }) => name,
);

/** The metrics and recording rules of each system. */
const seriesBySystem = systemNames.map((system) => {
  const known = knownMetrics(system);
  for (const rule of alertRules(sampleInput(system)).flatMap(({ rules }) => rules)) {
    if ("record" in rule) known.set(rule.record, resultLabels(rule.expression, known) ?? new Set());
  }
  return { system, known };
});

const sections = ["Meaning", "Impact", "Diagnosis", "Mitigation", "What not to do"];

/** Returns the text of each section by title. */
function parseSections(text: string): Map<string, string> {
  const parts = text.split(/^## /m).slice(1);
  return new Map(
    parts.map((part): [string, string] => {
      const end = part.indexOf("\n");
      return [part.slice(0, end), part.slice(end).trim()];
    }),
  );
}

const blocks = (text: string, language: string) =>
  [...text.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, "gm"))].map(([, block = ""]) => block);

const toOpenApiPath = (path: string) =>
  path.replace(/(?<=\/)(?:ID|KEY|NAME|TYPE)(?=\/|$)/, (name) => `{${name.toLowerCase()}}`);

test("every alert has a runbook, and every runbook has an alert", () => {
  assert.deepEqual(pages.map(({ name }) => name).sort(), [...severities.keys()].sort());
});

test("rules link to their runbooks", () => {
  for (const rule of alertRules(sampleInput("coordinator")).flatMap(({ rules }) => rules)) {
    if ("alert" in rule) assert.equal(rule.annotations.runbook_url, `${runbookBase}${rule.alert}.md`);
  }
});

for (const { name, text } of pages) {
  describe(name, () => {
    test("has its title, its severities, and all sections", () => {
      const named = [...new Set(severities.get(name)?.map(({ severity }) => severity))];
      assert.ok(text.startsWith(`# ${name}\n\nSeverity: ${named.join(", ")}. `), `severities are ${named.join(", ")}`);
      const found = parseSections(text);
      assert.deepEqual([...found.keys()], sections);
      for (const [title, body] of found) assert.ok(body.length > 20, `${title} is empty`);
    });

    test("links to pages that exist", () => {
      for (const [, target = ""] of text.matchAll(/\]\(([^)]+)\)/g)) {
        const [page = ""] = target.split("#");
        assert.ok(existsSync(join(folder, page)), target);
      }
    });

    test("uses only existing API paths and methods", () => {
      for (const [path] of text.matchAll(/(?<![\w.*])\/(?:api|admin)\/[\w/-]+/g)) {
        assert.ok(api[toOpenApiPath(path)] !== undefined, `${path} is no path of the API`);
      }
      for (const [, method = "GET", path = ""] of text.matchAll(/^q (?:-X (\w+) )?"\$NODE([^"?]+)/gm)) {
        assert.ok(
          api[toOpenApiPath(path)]?.[method.toLowerCase()] !== undefined,
          `${method} ${path} is not in the API`,
        );
      }
    });

    test("has only valid Prometheus queries", () => {
      for (const query of blocks(text, "promql").flatMap((block) => block.trim().split("\n"))) {
        const errors = seriesBySystem.map(({ system, known }) => {
          try {
            resultLabels(query.replaceAll("PREFIX_", systems[system].metricPrefix), known);
            return undefined;
          } catch (error) {
            return String(error);
          }
        });
        assert.ok(errors.includes(undefined), `${query}\n${errors.join("\n")}`);
      }
    });
  });
}

test("runbooks do not duplicate each other", () => {
  const seen = new Map<string, string>();
  for (const { name, text } of pages) {
    for (const paragraph of text.split("\n\n").slice(2)) {
      if (paragraph.length < 80 || paragraph.startsWith("```")) continue;
      assert.equal(seen.get(paragraph), undefined, `${name}: ${paragraph}`);
      seen.set(paragraph, name);
    }
  }
});
