/** Reads the table of pinned components in docs/versions.md. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../installer/environment.mjs";

/** @returns {{ component: string, version: string, date: string }[]} */
export function readVersionTable(text = readFileSync(join(root, "docs", "versions.md"), "utf8")) {
  const rows = text
    .replace(/^.*^## Component versions$/ms, "")
    .split("\n")
    .filter((line) => line.startsWith("|"))
    .slice(2);
  return rows.map((row) => {
    const [, component = "", version = "", date = ""] = row.split("|").map((cell) => cell.trim().replaceAll("`", ""));
    return { component, version, date };
  });
}

/**
 * A row without a date counts as expired.
 * @param {number} now
 * @returns {string[]}
 */
export function findExpired(now, rows = readVersionTable()) {
  return rows
    .filter(({ date }) => !(Date.parse(/\d{4}-\d\d-\d\d/.exec(date)?.[0] ?? "") > now))
    .map(({ component, version, date }) => `${component} ${version} is past its date: ${date}`);
}
