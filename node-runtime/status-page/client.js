/** The API client. The credential stays in this object, never in a URL, a cookie or browser storage. */

/**
 * @import { ClusterEvents, Conditions, Config, Health, Integrity, Load, Nodes, Ready, Replication, Status, Version } from "./answers.d.ts"
 */

/** The node did not respond, or the response did not come from the node. */
export class NoAnswerError extends Error {}

/**
 * @template Body
 * @typedef {{ ok: true, body: Body } | { ok: false, status: number, detail: string }} Answer
 */

/** Longer than the timeout of the node's own checks. */
const limitMilliseconds = 8_000;

export class Client {
  /** @type {string | undefined} */
  #credential;

  /** @param {string | undefined} credential API key or token */
  use(credential) {
    this.#credential = credential;
  }

  get hasCredential() {
    return this.#credential !== undefined;
  }

  /** Needs no credential. A 503 response has the same body format. @returns {Promise<Answer<Ready>>} */
  ready() {
    return this.get("/api/v1/ready", [503]);
  }

  /** @returns {Promise<Answer<Health>>} */
  health() {
    return this.get("/api/v1/health/detailed");
  }

  /** @returns {Promise<Answer<Load>>} */
  load() {
    return this.get("/api/v1/load");
  }

  /** @returns {Promise<Answer<Status>>} */
  status() {
    return this.get("/api/status");
  }

  /** @returns {Promise<Answer<Nodes>>} */
  nodes() {
    return this.get("/api/v1/nodes");
  }

  /** @returns {Promise<Answer<Version>>} */
  version() {
    return this.get("/api/v1/version");
  }

  /** @returns {Promise<Answer<Config>>} */
  config() {
    return this.get("/api/v1/config");
  }

  /** @returns {Promise<Answer<Replication>>} */
  replication() {
    return this.get("/api/v1/cluster/replication");
  }

  /** @returns {Promise<Answer<Conditions>>} */
  conditions() {
    return this.get("/api/v1/cluster/conditions");
  }

  /** Reads the entire state of every member, so call it rarely. @returns {Promise<Answer<Integrity>>} */
  integrity() {
    return this.get("/api/v1/cluster/integrity");
  }

  /** @returns {Promise<Answer<ClusterEvents>>} */
  clusterEvents() {
    return this.get("/api/v1/cluster/events?limit=20");
  }

  /**
   * @template Body
   * @param {string} path @param {readonly number[]} [also] non-2xx statuses with the same body format
   * @returns {Promise<Answer<Body>>}
   * @throws {NoAnswerError}
   */
  async get(path, also = []) {
    const credential = this.#credential;
    /** @type {Record<string, string>} */
    const headers = credential === undefined ? {} : { authorization: `Bearer ${credential}` };
    try {
      const response = await fetch(path, {
        headers,
        cache: "no-store",
        credentials: "omit",
        redirect: "error",
        signal: AbortSignal.timeout(limitMilliseconds),
      });
      const body = /** @type {unknown} */ (await response.json());
      if (response.ok || also.includes(response.status)) return { ok: true, body: /** @type {Body} */ (body) };
      const { detail = `the node answers ${response.status}` } = /** @type {{ detail?: string }} */ (body);
      return { ok: false, status: response.status, detail };
    } catch (error) {
      throw new NoAnswerError(path, { cause: error });
    }
  }
}
