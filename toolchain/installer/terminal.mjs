import process from "node:process";

const codes = { red: 31, green: 32, yellow: 33, cyan: 36, dim: 2, bold: 1 };
const defaultIntervalMs = 10_000;

/** @typedef {{ isTTY?: boolean, columns?: number, interval?: number, write: (text: string) => unknown }} Output */

/** @type {Output} */
let output = process.stderr;

/**
 * Redirects progress and notes, for example to a Pulumi plugin's log.
 * @param {Output} stream
 */
export function sendProgressTo(stream) {
  output = stream;
}

/**
 * Prints a dimmed note to the progress stream.
 * @param {string} message
 */
export function logNote(message) {
  output.write(`${style("dim", message, output)}\n`);
}

/**
 * Prints a highlighted note to the progress stream.
 * @param {string} message
 */
export function logWarning(message) {
  output.write(`${style("yellow", message, output)}\n`);
}

/**
 * Colours the text if the stream is a terminal and NO_COLOR is not set.
 * @param {keyof typeof codes} name
 * @param {string} text
 * @param {{ isTTY?: boolean }} stream
 */
export function style(name, text, stream = process.stderr) {
  return stream.isTTY && !process.env.NO_COLOR ? `\x1b[${codes[name]}m${text}\x1b[0m` : text;
}

/**
 * @param {number} milliseconds
 * @returns {string} e.g. `4.2 s`, `3 min 07 s`
 */
export function formatDuration(milliseconds) {
  const seconds = milliseconds / 1000;
  if (seconds < 60) return `${seconds.toFixed(1)} s`;
  return `${Math.floor(seconds / 60)} min ${String(Math.floor(seconds % 60)).padStart(2, "0")} s`;
}

/**
 * Shows the progress of one step. On a terminal it redraws one line. Otherwise it prints a line at the start and at the
 * stream's `interval` (in ms, ten seconds by default).
 * @param {string} title
 * @param {Output} stream
 */
export function startProgress(title, stream = output) {
  const started = Date.now();
  let detail = "";
  let lastLine = 0;
  const draw = () => {
    const text = `${title}${detail && ` ${detail}`} (${formatDuration(Date.now() - started)})`;
    if (stream.isTTY) stream.write(`\r\x1b[2K${text.slice(0, (stream.columns ?? 80) - 1)}`);
    else if (Date.now() - lastLine >= (stream.interval ?? defaultIntervalMs)) {
      lastLine = Date.now();
      stream.write(`${text}\n`);
    }
  };
  draw();
  const timer = setInterval(draw, stream.isTTY ? 200 : 1000);
  const end = (/** @type {string} */ line) => {
    clearInterval(timer);
    if (stream.isTTY) stream.write("\r\x1b[2K");
    if (line) stream.write(`${line}\n`);
  };
  return {
    /** @param {string} text */
    update(text) {
      detail = text;
    },
    /**
     * Prints other output above the progress line.
     * @param {() => void} print
     */
    printAbove(print) {
      if (stream.isTTY) stream.write("\r\x1b[2K");
      print();
      draw();
    },
    /** @param {string} [text] the success message; defaults to the title */
    succeed(text = title) {
      end(
        `${style("green", "✓", stream)} ${text} ${style("dim", `(${formatDuration(Date.now() - started)})`, stream)}`,
      );
    },
    /** Stops without a message. The caller reports the outcome. */
    clear() {
      end("");
    },
  };
}

/**
 * Shows progress while `work` runs. On failure it prints nothing, because the caller reports the error.
 * @template Result
 * @param {string} title
 * @param {(update: (detail: string) => void) => Promise<Result>} work
 * @param {string} [done] the success message; defaults to the title
 * @returns {Promise<Result>}
 */
export async function withProgress(title, work, done = title) {
  const progress = startProgress(title);
  try {
    const result = await work(progress.update);
    progress.succeed(done);
    return result;
  } catch (error) {
    progress.clear();
    throw error;
  }
}
