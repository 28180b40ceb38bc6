/** Polls at a fixed interval while the page is visible, and backs off after failures. */

const intervalMs = 3_000;

/**
 * Returns the delay after this many consecutive failures.
 *
 * @param {number} failures
 */
export function backoffDelay(failures) {
  return Math.min(intervalMs * 1.5 ** Math.max(0, failures - 1), 5 * intervalMs);
}

/** Lets a panel show the effect of an action without waiting for the next poll. */
export function requestPoll() {
  window.dispatchEvent(new Event("poll"));
}

export class Poller {
  #call;
  #failures = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #running = false;
  #again = false;
  /** When the next call is due, in milliseconds since the epoch. */
  due = 0;

  /** @param {() => Promise<boolean>} call resolves to whether it succeeded */
  constructor(call) {
    this.#call = call;
  }

  start() {
    document.addEventListener("visibilitychange", () => {
      if (document.hidden) clearTimeout(this.#timer);
      else this.pollNow();
    });
    for (const type of ["online", "poll"]) {
      window.addEventListener(type, () => {
        this.pollNow();
      });
    }
    this.pollNow();
  }

  /** Polls immediately, or right after the poll in progress. */
  pollNow() {
    clearTimeout(this.#timer);
    if (this.#running) this.#again = true;
    else void this.#run();
  }

  async #run() {
    this.#running = true;
    const succeeded = await this.#call();
    this.#running = false;
    this.#failures = succeeded ? 0 : this.#failures + 1;
    if (this.#again) {
      this.#again = false;
      this.pollNow();
      return;
    }
    if (document.hidden) return;
    const wait = backoffDelay(this.#failures);
    this.due = Date.now() + wait;
    this.#timer = setTimeout(() => {
      this.pollNow();
    }, wait);
  }
}
