/** A list that the API pages with a cursor, and its Previous and Next buttons. */
import { byId, element, render } from "../../dom.js";

/** @import { ApiResult, Client } from "../../client.js" */

/**
 * @template Item
 * @typedef {object} ListOptions
 * @property {string} id the prefix of the elements `ID-list`, `ID-pages`, `ID-previous` and `ID-next`
 * @property {string} field the field of the response that has the items
 * @property {string} cursorParameter the query parameter that takes the response's `next`
 * @property {(items: readonly Item[]) => Node} build
 * @property {() => void} reload is called when the user selects a different page
 */

const pageSize = 10;

/** @template Item */
export class PagedList {
  #options;
  /** The cursors that led to the current page. @type {string[]} */
  #cursors = [];
  /** @type {string | undefined} */
  #next;
  /** Only the response to the latest request is shown. */
  #latestRequest = 0;

  /** @param {ListOptions<Item>} options */
  constructor(options) {
    this.#options = options;
    byId(`${options.id}-previous`).addEventListener("click", () => {
      this.#turnTo(this.#cursors.slice(0, -1));
    });
    byId(`${options.id}-next`).addEventListener("click", () => {
      if (this.#next !== undefined) this.#turnTo([...this.#cursors, this.#next]);
    });
  }

  /**
   * Fetches and shows the current page. Errors stay in the list: a key that is limited to some repositories can get a 403
   * here and still use the rest of the status page.
   * @param {Client} client
   * @param {string} path
   * @param {Record<string, string>} [parameters]
   */
  async load(client, path, parameters = {}) {
    const { field, cursorParameter, build } = this.#options;
    const request = (this.#latestRequest += 1);
    const query = new URLSearchParams({ ...parameters, limit: String(pageSize) });
    const cursor = this.#cursors.at(-1);
    if (cursor !== undefined) query.set(cursorParameter, cursor);
    /** @type {ApiResult<Record<string, unknown> & { next: string | number | null }> | undefined} */
    const response = await client.get(`${path}?${query.toString()}`).catch(() => undefined);
    if (request !== this.#latestRequest) return;
    if (response?.ok === true) {
      const items = /** @type {Item[]} */ (response.body[field]);
      this.#show(items, () => [build(items)], response.body.next?.toString());
    } else {
      const detail = response?.detail ?? "The node did not respond.";
      this.#show(detail, () => [element("p", { role: "alert" }, detail)]);
    }
  }

  /** Returns to the first page. */
  rewind() {
    this.#cursors = [];
    this.#next = undefined;
  }

  /** Empties the list, and ignores the responses that are still on their way. */
  clear() {
    this.#latestRequest += 1;
    this.rewind();
    this.#show(null, () => []);
  }

  /** @param {string[]} cursors */
  #turnTo(cursors) {
    this.#cursors = cursors;
    // A second click before the response must not add the same cursor again.
    this.#next = undefined;
    this.#options.reload();
  }

  /**
   * @param {unknown} inputs
   * @param {() => Node[]} build
   * @param {string} [next]
   */
  #show(inputs, build, next) {
    const { id } = this.#options;
    const isFirst = this.#cursors.length === 0;
    this.#next = next;
    render(byId(`${id}-list`), inputs, build);
    byId(`${id}-pages`).hidden = isFirst && next === undefined;
    byId(`${id}-previous`, HTMLButtonElement).disabled = isFirst;
    byId(`${id}-next`, HTMLButtonElement).disabled = next === undefined;
  }
}
