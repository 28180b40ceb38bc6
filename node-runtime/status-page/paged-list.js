/** A list that the API pages with a cursor, and its Previous and Next buttons. */
import { client, toFailure } from "./client.js";
import { button, byId, element, hint, render } from "./dom.js";
import { formatName } from "./format.js";

/** @import { ApiResult } from "./client.js" */

/**
 * @template Item
 * @typedef {object} ListOptions
 * @property {string} id the list is shown in the element `ID-list`
 * @property {string} field the field of the response that has the items
 * @property {string} [cursorParameter] the query parameter that takes the cursor
 * @property {string} empty the text for an empty page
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
    const { id } = options;
    const back = () => this.#turnTo(this.#cursors.slice(0, -1));
    const forward = () => {
      if (this.#next !== undefined) this.#turnTo([...this.#cursors, this.#next]);
    };
    const buttons = [button({ id: `${id}-previous` }, back, "Previous"), button({ id: `${id}-next` }, forward, "Next")];
    const attributes = { id: `${id}-pages`, class: "row pages", "aria-label": `${formatName(id)} pages`, hidden: "" };
    byId(`${id}-list`).after(element("nav", attributes, ...buttons));
  }

  /**
   * Fetches and shows the current page. Errors stay in the list: a key that is limited to some repositories can get a 403
   * here and still use the rest of the status page.
   * @param {string} path
   * @param {Record<string, string>} [parameters] empty values are omitted
   */
  async load(path, parameters = {}) {
    const { field, cursorParameter = "cursor", empty, build } = this.#options;
    const request = (this.#latestRequest += 1);
    const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== ""));
    query.set("limit", String(pageSize));
    const cursor = this.#cursors.at(-1);
    if (cursor !== undefined) query.set(cursorParameter, cursor);
    /** @type {ApiResult<Record<string, unknown> & { next?: string | number | null, next_cursor?: string | null }>} */
    const response = await client.get(`${path}?${query.toString()}`).catch(toFailure);
    if (request !== this.#latestRequest) return;
    if (response.ok) {
      const items = /** @type {Item[]} */ (response.body[field]);
      const next = response.body.next ?? response.body.next_cursor;
      // The API limits how many items it scans for one page.
      const note = next ? "No matches so far. Next continues the search." : empty;
      this.#show([items, note], () => [items.length === 0 ? hint(note) : build(items)], next?.toString());
    } else {
      this.#show(response.detail, () => [element("p", { role: "alert", class: "failure" }, response.detail)]);
    }
  }

  /** Loads the first page, after a change of the filters. */
  rewind() {
    this.#turnTo([]);
  }

  /** Empties the list, and ignores the responses that are still on their way. */
  clear() {
    this.#latestRequest += 1;
    this.#cursors = [];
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
    // A button with the `disabled` attribute would lose the focus.
    byId(`${id}-previous`).ariaDisabled = String(isFirst);
    byId(`${id}-next`).ariaDisabled = String(next === undefined);
  }
}
