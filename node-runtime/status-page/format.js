/** Human-readable formatting of numbers, durations and times. Pure. */

const grouped = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

/**
 * Rounds to three significant digits, but keeps all integer digits.
 *
 * @param {number} value
 */
export function formatNumber(value) {
  if (Math.abs(value) >= 100) return grouped.format(value);
  return String(Number(value.toPrecision(3)));
}

const byteUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

/** @param {number} bytes */
export function formatBytes(bytes) {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), byteUnits.length - 1);
  return `${formatNumber(bytes / 1024 ** power)} ${byteUnits[power] ?? ""}`;
}

/**
 * Shows the two largest units of a duration, or tenths of a second below one second.
 *
 * @param {number} seconds
 */
export function formatDuration(seconds) {
  if (seconds < 1) return `${(Math.max(0, Math.floor(seconds * 10)) / 10).toFixed(1)} s`;
  const whole = Math.floor(seconds);
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  if (whole < 86_400) return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`;
  return `${Math.floor(whole / 86_400)} d ${Math.floor((whole % 86_400) / 3600)} h`;
}

/**
 * Formats a relative time, coarsely so that it does not flicker.
 *
 * @param {number} milliseconds
 */
export function formatAgo(milliseconds) {
  const seconds = Math.floor(milliseconds / 1000);
  if (seconds < 2) return "just now";
  if (seconds < 60) return `${seconds} s ago`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ago`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)} h ago`;
  return `${Math.floor(seconds / 86_400)} d ago`;
}

const clock = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });
const calendar = new Intl.DateTimeFormat("en-CA", { year: "numeric", month: "2-digit", day: "2-digit" });

/**
 * Formats the time of day in the browser's time zone.
 *
 * @param {Date} time
 */
export function formatClock(time) {
  return clock.format(time);
}

/** @param {Date} time */
export function formatDateTime(time) {
  return `${calendar.format(time)} ${clock.format(time)}`;
}

/** @param {string | null | undefined} time RFC 3339 */
export function formatTimestamp(time) {
  return time ? formatDateTime(new Date(time)) : undefined;
}

/**
 * @param {number} count
 * @param {string} one
 * @param {string} [many]
 */
export function formatCount(count, one, many = `${one}s`) {
  return `${formatNumber(count)} ${count === 1 ? one : many}`;
}

/**
 * @param {string} text
 * @param {number} [length]
 */
export function shorten(text, length = 200) {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}

/**
 * `event_loop` -> `Event loop`.
 *
 * @param {string} name
 */
export function formatName(name) {
  const words = name.replaceAll(/[_-]+/g, " ");
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/**
 * Keeps the end of a version 7 UUID's timestamp, and its own end. IDs that are created together share the former, and IDs that
 * are derived from one name share the latter.
 *
 * @param {string} id
 */
export function shortId(id) {
  return id.length > 12 ? `…${id.slice(9, 13)}…${id.slice(-4)}` : id;
}

/**
 * Formats a health check detail with the unit from its name's suffix.
 * @param {string} name
 * @param {unknown} value
 * @returns {{ name: string, value: string }}
 */
export function formatDetail(name, value) {
  const unit = /_(ms|bytes|seconds)$/.exec(name)?.[1] ?? "";
  const words = formatName(unit === "" ? name : name.slice(0, -unit.length - 1));
  if (value === null) return { name: words, value: "none" };
  if (typeof value !== "number") return { name: words, value: formatValue(value) };
  return { name: words, value: formats[unit]?.(value) ?? formatNumber(value) };
}

/** Formatters by name suffix. @type {Readonly<Record<string, (value: number) => string>>} */
const formats = { ms: (value) => `${formatNumber(value)} ms`, bytes: formatBytes, seconds: formatDuration };

/** @param {unknown} value */
export function formatValue(value) {
  return typeof value === "string" ? value : JSON.stringify(value);
}
