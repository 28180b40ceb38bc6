/** The API client. The credential stays in this object, never in a URL, a cookie or browser storage. */

/**
 * @import { ClusterEvents, Conditions, Config, Health, Integrity, Load, Nodes, Ready, Replication, Status, Version } from "./responses.d.ts"
 */

/** The node did not respond, or the response did not come from the node. */
export class NoResponseError extends Error {}

/**
 * @template Body
 * @typedef {{ ok: true, body: Body } | { ok: false, status: number, detail: string }} ApiResult
 */

/** Longer than the timeout of the node's own checks. */
const timeoutMs = 8_000;

export class Client {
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
   * Needs no credential. A 503 response has the same body format.
   * @returns {Promise<ApiResult<Ready>>}
   */
  ready() {
    return this.get("/api/v1/ready", [503]);
  }

  /** @returns {Promise<ApiResult<Health>>} */
  health() {
    return this.get("/api/v1/health/detailed");
  }

  /** @returns {Promise<ApiResult<Load>>} */
  load() {
    return this.get("/api/v1/load");
  }

  /** @returns {Promise<ApiResult<Status>>} */
  status() {
    return this.get("/api/status");
  }

  /** @returns {Promise<ApiResult<Nodes>>} */
  nodes() {
    return this.get("/api/v1/nodes");
  }

  /** @returns {Promise<ApiResult<Version>>} */
  version() {
    return this.get("/api/v1/version");
  }

  /** @returns {Promise<ApiResult<Config>>} */
  config() {
    return this.get("/api/v1/config");
  }

  /** @returns {Promise<ApiResult<Replication>>} */
  replication() {
    return this.get("/api/v1/cluster/replication");
  }

  /** @returns {Promise<ApiResult<Conditions>>} */
  conditions() {
    return this.get("/api/v1/cluster/conditions");
  }

  /**
   * Reads the entire state of every member, so call it rarely.
   * @returns {Promise<ApiResult<Integrity>>}
   */
  integrity() {
    return this.get("/api/v1/cluster/integrity");
  }

  /** @returns {Promise<ApiResult<ClusterEvents>>} */
  clusterEvents() {
    return this.get("/api/v1/cluster/events?limit=20");
  }

  /**
   * @template Body
   * @param {string} path
   * @param {readonly number[]} [extraStatuses] non-2xx statuses with the same body format
   * @returns {Promise<ApiResult<Body>>}
   * @throws {NoResponseError}
   */
  get(path, extraStatuses = []) {
    return this.#send(path, extraStatuses, undefined);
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
      const body = /** @type {unknown} */ (await response.json());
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
