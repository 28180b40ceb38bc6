/** Parses and formats JSON without rounding numbers such as 9007199254740993, which a task's payload may contain. Pure. */

const { rawJSON } = /** @type {{ rawJSON?: (text: string) => object }} */ (/** @type {unknown} */ (JSON));

/**
 * A number that would be serialized differently becomes an object that `JSON.stringify` writes verbatim. The node's own
 * numbers are never affected, because `JSON.stringify` wrote them.
 * @param {string} text
 * @returns {unknown}
 */
export function parseJson(text) {
  return JSON.parse(text, (_key, /** @type {unknown} */ value, /** @type {{ source?: string }} */ { source } = {}) => {
    if (typeof value !== "number" || source === String(value)) return value;
    if (source !== undefined && rawJSON !== undefined) return rawJSON(source);
    return Math.abs(value) > Number.MAX_SAFE_INTEGER ? `${value} (rounded by this browser)` : value;
  });
}

/**
 * Escapes bidirectional control characters, which would reorder the keys and values on the screen.
 * @param {unknown} value
 * @param {number} [indent]
 * @returns {string} empty if there is no value
 */
export function formatJson(value, indent = 2) {
  if (value === null || value === undefined) return "";
  const escape = (/** @type {string} */ control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(value, null, indent).replaceAll(/\p{Bidi_Control}/gu, escape);
}
