/** The API client. The credential stays in this object, never in a URL, a cookie or browser storage. */
import { parseJson } from "./json.js";

/** @import { Routes } from "./responses.ts" */

/** The node did not respond, or the response did not come from the node. */
export class NoResponseError extends Error {}

/**
 * @template Body
 * @typedef {{ ok: true, body: Body } | { ok: false, status: number, detail: string }} ApiResult
 */

/** Longer than the timeout of the node's own checks. */
const timeoutMs = 8_000;

class Client {
  /** @type {string | undefined} */
  #credential;

  /** @param {string | undefined} credential API key or token */
  setCredential(credential) {
    this.#credential = credential;
  }

  get hasCredential() {
    return this.#credential !== undefined;
  }

  /**
   * @template {keyof Routes} Path
   * @param {Path} path
   * @param {readonly number[]} [extraStatuses] non-2xx statuses with the same body format
   * @returns {Promise<ApiResult<Routes[Path]>>}
   * @throws {NoResponseError}
   */
  read(path, extraStatuses = []) {
    return this.#send(path, extraStatuses, undefined);
  }

  /**
   * Like {@link read}, for a workload's route.
   * @template Body
   * @param {string} path
   * @returns {Promise<ApiResult<Body>>}
   * @throws {NoResponseError}
   */
  get(path) {
    return this.#send(path, [], undefined);
  }

  /**
   * @template Body
   * @param {string} path
   * @param {object} body
   * @returns {Promise<ApiResult<Body>>}
   * @throws {NoResponseError}
   */
  post(path, body) {
    return this.#send(path, [], JSON.stringify(body));
  }

  /**
   * @template Body
   * @param {string} path
   * @param {readonly number[]} extraStatuses
   * @param {string | undefined} json
   * @returns {Promise<ApiResult<Body>>}
   */
  async #send(path, extraStatuses, json) {
    const credential = this.#credential;
    /** @type {Record<string, string>} */
    const headers = credential === undefined ? {} : { authorization: `Bearer ${credential}` };
    if (json !== undefined) headers["content-type"] = "application/json";
    try {
      const response = await fetch(path, {
        ...(json === undefined ? {} : { method: "POST", body: json }),
        headers,
        cache: "no-store",
        credentials: "omit",
        redirect: "error",
        signal: AbortSignal.timeout(timeoutMs),
      });
      const body = parseJson(await response.text());
      if (response.ok || extraStatuses.includes(response.status)) return { ok: true, body: /** @type {Body} */ (body) };
      const { detail = `the node responded with status ${response.status}` } = /** @type {{ detail?: string }} */ (
        body
      );
      return { ok: false, status: response.status, detail };
    } catch (error) {
      throw new NoResponseError(path, { cause: error });
    }
  }
}

export const client = new Client();

/**
 * Replaces a {@link NoResponseError}, for callers that show it like any other error.
 * @returns {ApiResult<never>}
 */
export function toFailure() {
  return { ok: false, status: 0, detail: "The node did not respond." };
}
