/** Flattens a config into a searchable list of options. Pure. */
import { formatValue } from "./format.js";

/** @typedef {{ path: string, value: string, hidden: boolean }} Option */

/** The node's placeholder for a secret. */
const hiddenText = "(hidden)";

/**
 * Returns every option with its full path, in config order. A list of scalars is one option.
 * @param {unknown} value
 * @param {string} [path]
 * @returns {Option[]}
 */
export function flatten(value, path = "") {
  if (Array.isArray(value) && value.some((item) => typeof item === "object" && item !== null)) {
    return value.flatMap((item, index) => flatten(item, `${path}[${index}]`));
  }
  if (typeof value === "object" && value !== null && !Array.isArray(value) && Object.keys(value).length > 0) {
    return Object.entries(value).flatMap(([key, item]) => flatten(item, path === "" ? key : `${path}.${key}`));
  }
  return [{ path, value: formatValue(value), hidden: value === hiddenText }];
}

/**
 * Whether every word is in the path or the value.
 * @param {Option} option
 * @param {string} search
 */
export function matches({ path, value }, search) {
  const text = `${path} ${value}`.toLowerCase();
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}
