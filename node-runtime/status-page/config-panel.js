/** The config panel: the effective config, grouped and searchable. The node omits secrets. */
import { byId, element, render, setText } from "./dom.js";
import { flatten, matches } from "./flatten.js";

/**
 * @import { Config } from "./responses.ts"
 * @import { Option } from "./flatten.js"
 */

/** @typedef {{ option: Option, row: HTMLElement }} Row */

/** @type {{ group: HTMLDetailsElement, count: HTMLElement, rows: Row[] }[]} */
let groups = [];

/**
 * @param {Config} config
 * @param {readonly string[]} omitted the sections of other systems, which have no effect on this node
 */
export function showConfig(config, omitted) {
  byId("config").hidden = false;
  setText(byId("config-origin"), config.file === null ? "" : `from ${[config.file].flat().join(", ")}`);
  render(byId("config-groups"), [config.config], () => {
    const open = new Set(groups.filter(({ group }) => group.open).map(({ group }) => group.dataset["name"]));
    groups = Object.entries(config.config)
      .filter(([name]) => !omitted.includes(name))
      .map(([name, value]) => createGroup(name, value));
    for (const { group } of groups) group.open = open.has(group.dataset["name"]);
    return groups.map(({ group }) => group);
  });
  search();
}

/**
 * @param {string} name
 * @param {unknown} value
 */
function createGroup(name, value) {
  const rows = flatten(value, name).map((option) => ({
    option,
    row: element(
      "div",
      {},
      element("dt", {}, option.path),
      element(
        "dd",
        option.hidden ? { class: "secret", title: "The node does not return secret values" } : {},
        option.value,
      ),
    ),
  }));
  const count = element("span", { class: "hint" });
  const group = element(
    "details",
    { "data-name": name },
    element("summary", {}, `${name} `, count),
    element("dl", { class: "options" }, ...rows.map(({ row }) => row)),
  );
  return { group, count, rows };
}

/** Shows the matching options. Groups expand during a search and return to their previous state afterwards. */
function search() {
  const text = byId("config-search", HTMLInputElement).value.trim();
  let found = 0;
  for (const { group, count, rows } of groups) {
    let inGroup = 0;
    for (const { option, row } of rows) {
      row.hidden = text !== "" && !matches(option, text);
      if (!row.hidden) inGroup += 1;
    }
    found += inGroup;
    group.hidden = inGroup === 0;
    setText(count, text === "" ? String(rows.length) : `${inGroup} of ${rows.length}`);
    if (text === "") {
      if (group.dataset["opened"] !== undefined) group.open = false;
      delete group.dataset["opened"];
    } else if (!group.open) {
      group.dataset["opened"] = "";
      group.open = true;
    }
  }
  setText(byId("config-found"), text === "" ? "" : found === 1 ? "1 option" : `${found} options`);
}

export function initSearch() {
  byId("config-search").addEventListener("input", search);
}
