/** Chart geometry. Pure. */

/**
 * Rounds the top of an axis up to 1, 2, 2.5 or 5 times a power of ten.
 * @param {number} highest
 * @param {number} minimum the minimum axis range
 */
export function axisTop(highest, minimum) {
  const wanted = Math.max(highest, minimum);
  const power = 10 ** Math.floor(Math.log10(wanted));
  const factor = [1, 2, 2.5, 5, 10].find((step) => step * power >= wanted * (1 - 1e-9)) ?? 10;
  return Number((factor * power).toPrecision(3));
}

/**
 * Returns the SVG path of a line, with breaks at missing values and at gaps between samples.
 *
 * @param {readonly (number | null)[]} values
 * @param {readonly number[]} times milliseconds
 * @param {{ x: (time: number) => number, y: (value: number) => number, gap: number }} scale `gap`: the maximum time between
 * two connected samples, in milliseconds
 * @returns {string} empty if there is nothing to draw
 */
export function linePath(values, times, { x, y, gap }) {
  let path = "";
  let previous = -Infinity;
  for (const [index, value] of values.entries()) {
    const time = times[index];
    if (value === null || time === undefined) {
      previous = -Infinity;
      continue;
    }
    const point = `${x(time).toFixed(1)} ${y(value).toFixed(1)}`;
    // A move followed by a zero-length line draws an isolated sample as a dot.
    path += time - previous <= gap ? `L${point}` : `M${point}h0`;
    previous = time;
  }
  return path;
}

/**
 * Finds the time that is nearest to `wanted`.
 * @param {readonly number[]} times ascending, not empty
 * @param {number} wanted
 * @returns {number} its index
 */
export function nearest(times, wanted) {
  let best = 0;
  for (const [index, time] of times.entries()) {
    if (Math.abs(time - wanted) <= Math.abs((times[best] ?? 0) - wanted)) best = index;
  }
  return best;
}

/**
 * Returns a third, two thirds or all of the retention, so that a recently started node's samples fill the chart.
 * @param {readonly number[]} times ascending, milliseconds
 * @param {number} retention milliseconds
 */
export function chartWindow(times, retention) {
  const covered = (times.at(-1) ?? 0) - (times[0] ?? 0);
  return [retention / 3, (retention / 3) * 2].find((part) => covered <= part) ?? retention;
}
