/** Reads from an upstream registry. Its credential goes only to that registry, and to the token service that it names. */
import { getCACertificates } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { getUpstreamUrl, type UpstreamOptions } from "@quorumkit/schema/internal/workloads/artifacts/upstreams.ts";
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { LRUCache } from "lru-cache";
import type { Agent, Dispatcher } from "undici";
import { createAgent, type NetworkSettings, request } from "../../../common/connections.ts";
import { readAtMost } from "../../../common/read-at-most.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { imageIndexType, imageManifestType, maxManifestBytes } from "../input/manifest.ts";
import { artifactProblem } from "../problems.ts";
import { share, withDeadline } from "./sharing.ts";

export type UpstreamResponse = Dispatcher.ResponseData;
type Method = "GET" | "HEAD";

const accept = [
  imageIndexType,
  imageManifestType,
  "application/vnd.docker.distribution.manifest.list.v2+json",
  "application/vnd.docker.distribution.manifest.v2+json",
  "*/*",
].join(", ");
const maxRedirects = 5;
/** The token specification's default. */
const defaultTokenSeconds = 60;
const loginMilliseconds = 25_000;

export class UpstreamClient {
  readonly options: UpstreamOptions;
  readonly #network: NetworkSettings;
  readonly #url: string;
  readonly #agent: Agent;
  /** The `Authorization` header for each repository. */
  readonly #authorizations = new LRUCache<string, string>({ max: 1_000, ttl: defaultTokenSeconds * 1000 });
  /** The running token requests, by repository. */
  readonly #logins = new Map<string, Promise<string | undefined>>();

  constructor(options: UpstreamOptions, network: NetworkSettings) {
    const { caCertificate } = options;
    this.options = options;
    this.#network = network;
    this.#url = getUpstreamUrl(options);
    this.#agent = createAgent(network, {
      tls: caCertificate === undefined ? {} : { ca: [...getCACertificates(), caCertificate] },
      failoverMilliseconds: 5_000,
      headersTimeout: 20_000,
      bodyTimeout: 60_000,
      // Manifests must not queue behind layers.
      connections: null,
      allowH2: false,
    });
  }

  /** Compares by value, because every config reload creates new objects. */
  hasSettings(options: UpstreamOptions, network: NetworkSettings): boolean {
    return isDeepStrictEqual(this.options, options) && isDeepStrictEqual(this.#network, network);
  }

  /**
   * The caller must consume the body.
   * @param path after the repository, for example `manifests/latest`
   * @param isStrict whether a 404 counts only with a registry's error document. A proxy without a backend sends 404 too
   * @returns undefined if the registry responds with 404
   * @throws ApiProblem `upstream-denied` or `upstream-unavailable`
   */
  async send(
    method: Method,
    repository: string,
    path: string,
    signal: AbortSignal,
    isStrict = false,
  ): Promise<UpstreamResponse | undefined> {
    const url = new URL(`${this.#url}/v2/${repository}/${path}`);
    try {
      const sent = this.#authorizations.get(repository);
      let { response, from } = await this.#follow(method, url, sent, signal);
      if (response.statusCode === 401 && from.origin === url.origin) {
        await response.body.dump();
        const challenge = String(response.headers["www-authenticate"]);
        const logIn = (): Promise<string | undefined> =>
          this.#authenticate(challenge, repository, AbortSignal.timeout(loginMilliseconds));
        // A concurrent request may have received a new token meanwhile.
        const known = this.#authorizations.get(repository) ?? sent;
        const authorization =
          known === sent ? await withDeadline(share(this.#logins, repository, logIn), signal) : known;
        ({ response, from } = await this.#follow(method, url, authorization, signal));
      }
      if (response.statusCode === 200) return response;
      const isUnknown = /"(?:MANIFEST|NAME)_UNKNOWN"|"NOT_FOUND"/.test((await this.readDocument(response)).toString());
      // A CDN's 404 does not mean that the registry has deleted anything.
      if (response.statusCode === 404 && from.origin === url.origin && (isUnknown || !isStrict)) return undefined;
      throw this.#rejected(response.statusCode, repository);
    } catch (error) {
      throw error instanceof ApiProblem ? error : this.fail("cannot be reached", error);
    }
  }

  /** Yields a body. A failure is the upstream's. */
  async *stream({ body }: UpstreamResponse): AsyncGenerator<Buffer, void> {
    try {
      yield* body as AsyncIterable<Buffer>;
    } catch (error) {
      throw this.fail("has interrupted the download", error);
    }
  }

  /** Reads a manifest, a list or a token. */
  readDocument(response: UpstreamResponse): Promise<Buffer> {
    const tooLarge = (): ApiProblem => this.fail(`has sent more than ${maxManifestBytes} bytes`);
    return readAtMost(this.stream(response), maxManifestBytes, tooLarge);
  }

  /** `cause` goes only to the log. */
  fail(what: string, cause?: unknown): ApiProblem {
    return artifactProblem("upstream-unavailable", `the upstream ${this.options.registry} ${what}`, { cause });
  }

  /** Running requests finish. */
  close(): void {
    this.#agent.close().catch(() => undefined);
  }

  #rejected(status: number, repository: string): ApiProblem {
    if (status !== 401 && status !== 403) return this.fail(`has responded with ${status}`);
    const reason = "it does not exist, or the credential in artifacts.upstreams is missing or wrong";
    return artifactProblem(
      "upstream-denied",
      `the upstream ${this.options.registry} denies access to ${repository}: ${reason}`,
    );
  }

  async #follow(
    method: Method,
    first: URL,
    authorization: string | undefined,
    signal: AbortSignal,
  ): Promise<{ response: UpstreamResponse; from: URL }> {
    for (let url = first, redirects = 0; redirects <= maxRedirects; redirects += 1) {
      if (url.protocol !== "https:" && !this.#url.startsWith(`${url.protocol}//`)) {
        throw this.fail("has referred to a URL without TLS");
      }
      const isTrusted = authorization !== undefined && url.origin === first.origin;
      const headers = { accept, "user-agent": "quorumkit-maif", ...(isTrusted && { authorization }) };
      const response = await request(url, { dispatcher: this.#agent, method, headers, signal });
      const { location } = response.headers;
      if (Math.floor(response.statusCode / 100) !== 3 || typeof location !== "string") return { response, from: url };
      await response.body.dump();
      url = new URL(location, url);
    }
    throw this.fail(`has redirected more than ${maxRedirects} times`);
  }

  /** @returns the `Authorization` header that answers a challenge */
  async #authenticate(challenge: string, repository: string, signal: AbortSignal): Promise<string | undefined> {
    const { username, password = "" } = this.options;
    const basic =
      username === undefined ? undefined : `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
    const field = (name: string): string | undefined => new RegExp(`\\b${name}="([^"]*)"`, "i").exec(challenge)?.[1];
    if (!/\bBearer /i.test(challenge)) {
      this.#authorizations.set(repository, basic);
      return basic;
    }
    const realm = new URL(field("realm") ?? "");
    const service = field("service");
    if (service !== undefined) realm.searchParams.set("service", service);
    realm.searchParams.set("scope", `repository:${repository}:pull`);
    const { response } = await this.#follow("GET", realm, basic, signal);
    const body = parseJson((await this.readDocument(response)).toString());
    if (response.statusCode !== 200) throw this.#rejected(response.statusCode, repository);
    const { access_token: alias, token = alias, expires_in: seconds } = isMap(body) ? body : {};
    if (typeof token !== "string") throw this.fail("has sent no token");
    // An expired token only costs another challenge.
    const ttl = 1000 * (typeof seconds === "number" && seconds >= 1 ? Math.floor(seconds) : defaultTokenSeconds);
    this.#authorizations.set(repository, `Bearer ${token}`, { ttl });
    return `Bearer ${token}`;
  }
}
