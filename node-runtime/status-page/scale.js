/** Chart geometry. Pure. */

/**
 * Rounds the top of an axis up to 1, 2, 2.5 or 5 times a power of ten.
 *
 * @param {number} highest @param {number} least the minimum axis range
 */
export function axisTop(highest, least) {
  const wanted = Math.max(highest, least);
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
  let before = -Infinity;
  for (const [index, value] of values.entries()) {
    const time = times[index];
    if (value === null || time === undefined) {
      before = -Infinity;
      continue;
    }
    const place = `${x(time).toFixed(1)} ${y(value).toFixed(1)}`;
    // A move followed by a zero-length line draws an isolated sample as a dot.
    path += time - before <= gap ? `L${place}` : `M${place}h0`;
    before = time;
  }
  return path;
}

/**
 * Finds the time that is nearest to `wanted`.
 *
 * @param {readonly number[]} times ascending, not empty @param {number} wanted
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
 *
 * @param {readonly number[]} times ascending, milliseconds @param {number} whole milliseconds
 */
export function chartWindow(times, whole) {
  const covered = (times.at(-1) ?? 0) - (times[0] ?? 0);
  return [whole / 3, (whole / 3) * 2].find((part) => covered <= part) ?? whole;
}
