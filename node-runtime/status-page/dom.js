/** DOM helpers. Text is inserted only as text, so data from the node can never become markup. */
import { formatAgo, formatDateTime } from "./format.js";

/** @typedef {string | Node} Child @typedef {Record<string, string>} Attributes */
/** @typedef {[name: string, value: string | null | undefined]} Field */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} [attributes]
 * @param {Child[]} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function element(tag, attributes = {}, ...children) {
  const created = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) created.setAttribute(name, value);
  created.append(...children);
  return created;
}

/**
 * @template {keyof SVGElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | number>} [attributes]
 * @param {Child[]} children
 * @returns {SVGElementTagNameMap[Tag]}
 */
export function svgElement(tag, attributes = {}, ...children) {
  const created = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) created.setAttribute(name, String(value));
  created.append(...children);
  return created;
}

/**
 * @param {Attributes} attributes `data-key` identifies the button across {@link render} calls
 * @param {() => void} onClick
 * @param {Child[]} children
 */
export function button(attributes, onClick, ...children) {
  const created = element("button", { type: "button", ...attributes }, ...children);
  created.addEventListener("click", onClick);
  return created;
}

/** @param {Child[]} children */
export function hint(...children) {
  return element("p", { class: "hint" }, ...children);
}

/**
 * Returns an element of index.html.
 * @template {Element} [Kind=HTMLElement]
 * @param {string} id
 * @param {new () => Kind} [kind]
 * @returns {Kind}
 */
export function byId(id, kind) {
  const found = document.getElementById(id);
  if (found === null || !(found instanceof (kind ?? Element))) throw new Error(`index.html has no such element: ${id}`);
  return /** @type {Kind} */ (/** @type {unknown} */ (found));
}

/**
 * Skips unchanged text, which preserves a selection in it.
 * @param {Element} target
 * @param {string} text
 */
export function setText(target, text) {
  if (target.textContent !== text) target.textContent = text;
}

/** @type {WeakMap<Element, string>} */
const renderedKeys = new WeakMap();

/**
 * Rebuilds an element's content only if its inputs have changed, which preserves a selection in it.
 * @param {Element} target
 * @param {unknown} inputs everything that the content depends on
 * @param {() => Child[]} build
 */
export function render(target, inputs, build) {
  const key = JSON.stringify(inputs);
  if (renderedKeys.get(target) === key) return;
  renderedKeys.set(target, key);
  const restoreFocus = target.contains(document.activeElement) ? rememberFocus() : undefined;
  target.replaceChildren(...build());
  restoreFocus?.();
}

/** Returns a function that focuses the replacement of the focused button, or its list if there is no replacement. */
export function rememberFocus() {
  const key = document.activeElement?.getAttribute("data-key") ?? undefined;
  const list = document.activeElement?.closest("[tabindex]");
  return () => {
    if (key === undefined || !(list instanceof HTMLElement)) return;
    const replacement = [...list.querySelectorAll("button")].find(({ dataset }) => dataset["key"] === key);
    (replacement ?? list).focus({ preventScroll: true });
  };
}

/**
 * Fills a description list with the fields that have a value. A change of one field preserves a selection in the others.
 * @param {Element} list
 * @param {readonly Field[]} fields
 */
export function showFields(list, fields) {
  const present = fields.filter(([, value]) => value);
  const names = present.map(([name]) => name);
  render(list, names, () => names.map((name) => element("div", {}, element("dt", {}, name), element("dd"))));
  for (const [index, cell] of list.querySelectorAll("dd").entries()) setText(cell, present[index]?.[1] ?? "");
}

/**
 * Creates a relative timestamp that {@link updateAges} keeps current.
 *
 * @param {string} time RFC 3339
 */
export function age(time) {
  const created = element("time", { datetime: time, title: formatDateTime(new Date(time)), "data-age": "" });
  created.textContent = formatAgo(Date.now() - Date.parse(time));
  return created;
}

export function updateAges() {
  for (const found of document.querySelectorAll("time[data-age]")) {
    setText(found, formatAgo(Date.now() - Date.parse(found.getAttribute("datetime") ?? "")));
  }
}

/**
 * @param {readonly string[]} headings
 * @param {readonly (readonly Child[])[]} rows
 * @param {string} caption
 */
export function table(headings, rows, caption) {
  const head = element("tr", {}, ...headings.map((heading) => element("th", { scope: "col" }, heading)));
  const body = rows.map((cells) => element("tr", {}, ...cells.map((cell) => element("td", {}, cell))));
  return element(
    "table",
    {},
    element("caption", { class: "unseen" }, caption),
    element("thead", {}, head),
    element("tbody", {}, ...body),
  );
}
