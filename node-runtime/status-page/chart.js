/** An SVG line chart with axes, a readout for the pointer or arrow keys, and a text summary. */
import { svgElement, element, setText } from "./dom.js";
import { formatClock, formatNumber } from "./format.js";
import { axisTop, linePath, nearest } from "./scale.js";

/**
 * @typedef {{ title: string, unit: string, least: number, lines: readonly string[] }} ChartSpec `least` is the minimum axis
 * range. `lines` has the series names; a single series is not labeled.
 * @typedef {{ times: readonly number[], windowMilliseconds: number, gap: number, lines: readonly (readonly (number | null)[])[] }}
 * Data
 */

const height = 112;
const margin = { top: 8, right: 6, bottom: 17, left: 38 };
let charts = 0;

export class Chart {
  #spec;
  /** @type {Data} */
  #data = { times: [], windowMilliseconds: 1, gap: 0, lines: [] };
  /** @type {number | undefined} */
  #selected;
  #width = 300;
  #readouts;
  #timeLabel = element("time");
  #summary;
  #plot;

  /** @param {ChartSpec} spec */
  constructor(spec) {
    this.#spec = spec;
    charts += 1;
    const id = `chart-${charts}`;
    this.#readouts = spec.lines.map(() => element("b"));
    const legend = spec.lines.map((name, index) =>
      element(
        "span",
        { class: `key line-${index}` },
        ...(spec.lines.length > 1 ? [`${name} `] : []),
        this.#readouts[index] ?? "",
      ),
    );
    this.#summary = element("figcaption", { class: "unseen", id: `${id}-summary` });
    this.#plot = svgElement("svg", {
      height,
      role: "slider",
      tabindex: 0,
      "aria-label": `${spec.title}, chart`,
      "aria-describedby": `${id}-summary`,
    });
    /** @type {HTMLElement} */
    this.element = element(
      "figure",
      { class: "chart" },
      element(
        "div",
        { class: "chart-head" },
        element("h3", {}, spec.title),
        element("p", {}, ...legend, this.#timeLabel),
      ),
      this.#plot,
      this.#summary,
    );
    this.#listen();
  }

  /** @param {Data} data */
  show(data) {
    this.#data = data;
    this.#draw();
  }

  #listen() {
    new ResizeObserver(([entry]) => {
      const width = Math.round(entry?.contentRect.width ?? 0);
      if (width === 0 || width === this.#width) return;
      this.#width = width;
      this.#draw();
    }).observe(this.element);
    this.#plot.addEventListener("pointermove", ({ clientX }) => {
      const { times } = this.#data;
      const position = clientX - this.#plot.getBoundingClientRect().left;
      if (times.length > 0) this.#select(nearest(times.map(this.#x), position));
    });
    for (const name of ["pointerleave", "blur"]) {
      this.#plot.addEventListener(name, () => {
        this.#select(undefined);
      });
    }
    this.#plot.addEventListener("keydown", (event) => {
      const last = this.#data.times.length - 1;
      const at = this.#selected ?? last;
      const target = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: last, Escape: undefined };
      if (!(event.key in target) || last < 0) return;
      event.preventDefault();
      const wanted = target[/** @type {keyof typeof target} */ (event.key)];
      this.#select(wanted === undefined ? undefined : Math.min(Math.max(wanted, 0), last));
    });
  }

  /** @param {number | undefined} index */
  #select(index) {
    if (index === this.#selected) return;
    this.#selected = index;
    this.#draw();
  }

  /** @param {number} time */
  #x = (time) => {
    const { times, windowMilliseconds } = this.#data;
    const share = 1 - ((times.at(-1) ?? 0) - time) / windowMilliseconds;
    return margin.left + share * (this.#width - margin.left - margin.right);
  };

  #draw() {
    const { times, lines, gap, windowMilliseconds } = this.#data;
    const measured = lines.flat().filter((value) => value !== null);
    const top = axisTop(Math.max(0, ...measured), this.#spec.least);
    const bottom = height - margin.bottom;
    const y = (/** @type {number} */ value) => bottom - (value / top) * (bottom - margin.top);
    const right = this.#width - margin.right;
    const ticks = [0, top / 2, top].flatMap((value) => [
      svgElement("line", { class: "grid", x1: margin.left, x2: right, y1: y(value), y2: y(value) }),
      svgElement("text", { x: margin.left - 5, y: y(value) + 3, "text-anchor": "end" }, formatNumber(value)),
    ]);
    const minutes = windowMilliseconds / 60_000;
    const labels = [1, 0.5, 0].map((share) => {
      const anchor = share === 1 ? "start" : share === 0 ? "end" : "middle";
      const position = { x: right - share * (right - margin.left), y: height - 4, "text-anchor": anchor };
      return svgElement("text", position, share === 0 ? "now" : `−${formatNumber(share * minutes)} min`);
    });
    const paths = lines.map((values, index) =>
      svgElement("path", { class: `line line-${index}`, d: linePath(values, times, { x: this.#x, y, gap }) }),
    );
    this.#plot.setAttribute("viewBox", `0 0 ${this.#width} ${height}`);
    const time = this.#selected === undefined ? undefined : times[this.#selected];
    const cursor =
      time === undefined
        ? []
        : [svgElement("line", { class: "cursor", x1: this.#x(time), x2: this.#x(time), y1: margin.top, y2: bottom })];
    this.#plot.replaceChildren(...ticks, ...labels, ...cursor, ...paths.reverse());
    this.#updateLabels(measured, time);
  }

  /**
   * @param {readonly number[]} measured
   * @param {number | undefined} time
   */
  #updateLabels(measured, time) {
    const { times, lines, windowMilliseconds } = this.#data;
    const { title, unit, lines: names } = this.#spec;
    const index = this.#selected ?? times.length - 1;
    const readings = lines.map((values) => {
      const value = values[index] ?? null;
      return value === null ? "–" : `${formatNumber(value)} ${unit}`.trim();
    });
    for (const [line, reading] of readings.entries()) {
      const target = this.#readouts[line];
      if (target !== undefined) setText(target, reading);
    }
    const summary = readings
      .map((reading, line) => (names.length > 1 ? `${names[line] ?? ""} ${reading}` : reading))
      .join(", ");
    const range =
      measured.length === 0
        ? ""
        : `; between ${formatNumber(Math.min(...measured))} and ${formatNumber(Math.max(...measured))} ${unit}`;
    setText(
      this.#summary,
      `${title} over the last ${formatNumber(windowMilliseconds / 60_000)} minutes: now ${summary}${range}.`,
    );
    this.#plot.setAttribute("aria-valuemin", "0");
    this.#plot.setAttribute("aria-valuemax", String(Math.max(0, times.length - 1)));
    this.#plot.setAttribute("aria-valuenow", String(Math.max(0, index)));
    this.#plot.setAttribute(
      "aria-valuetext",
      time === undefined ? `now: ${summary}` : `${formatClock(new Date(time))}: ${summary}`,
    );
    setText(this.#timeLabel, time === undefined ? "" : formatClock(new Date(time)));
  }
}
