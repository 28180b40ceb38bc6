/** Reads from an upstream registry. Its credential goes only to that registry, and to the token service that it names. */
import { isDeepStrictEqual } from "node:util";
import { getUpstreamUrl, type UpstreamOptions } from "@quorumkit/schema/internal/workloads/artifacts/upstreams.ts";
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { LRUCache } from "lru-cache";
import type { Dispatcher } from "undici";
import { type NetworkSettings, request } from "../../../common/connections.ts";
import { readAtMost } from "../../../common/read-at-most.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { imageIndexType, imageManifestType, maxManifestBytes } from "../input/manifest.ts";
import { artifactProblem } from "../problems.ts";
import { createDispatcher, toBasicAuthorization } from "./dispatcher.ts";
import type { EcrLogin } from "./ecr.ts";
import { share, withDeadline } from "./sharing.ts";

export type UpstreamResponse = Dispatcher.ResponseData;
type Method = "GET" | "HEAD";

interface Result {
  readonly response: UpstreamResponse;
  /** Whether the response comes from a different origin. */
  readonly isRedirected: boolean;
  readonly url: URL;
}

const accept = [
  imageIndexType,
  imageManifestType,
  "application/vnd.docker.distribution.manifest.list.v2+json",
  "application/vnd.docker.distribution.manifest.v2+json",
  "*/*",
].join(", ");
const bearer = /\bBearer /i;
const maxRedirects = 5;
/** The token specification's default. */
const defaultTokenSeconds = 60;
const loginMilliseconds = 25_000;
/** ECR Public responds to an expired token with 400, and ECR with 403. Neither has a challenge. */
const expiredStatuses = new Set([400, 403]);

export class UpstreamClient {
  readonly options: UpstreamOptions;
  readonly #network: NetworkSettings;
  readonly #url: string;
  readonly #agent: Dispatcher;
  /** The `Authorization` header for each repository. */
  readonly #authorizations = new LRUCache<string, string>({ max: 1_000, ttl: defaultTokenSeconds * 1000 });
  /** The running token requests, by repository. */
  readonly #logins = new Map<string, Promise<string | undefined>>();
  /** All repositories share it. */
  #ecrLogin: EcrLogin | undefined;
  readonly #ecrLogins = new Map<string, Promise<EcrLogin>>();

  constructor(options: UpstreamOptions, network: NetworkSettings) {
    this.options = options;
    this.#network = network;
    this.#url = getUpstreamUrl(options);
    this.#agent = createDispatcher(options, network);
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
  async get(
    repository: string,
    path: string,
    signal: AbortSignal,
    isStrict = false,
  ): Promise<UpstreamResponse | undefined> {
    const { response, isRedirected } = await this.#send("GET", repository, path, signal);
    if (response.statusCode === 200) return response;
    const document = (await this.readDocument(response)).toString();
    const isUnknown = /"(?:MANIFEST|NAME|BLOB)_UNKNOWN"|"NOT_FOUND"/.test(document);
    // A CDN's 404 does not mean that the registry has deleted anything.
    if (response.statusCode === 404 && (isUnknown || !(isStrict || isRedirected))) return undefined;
    throw this.#rejected(response.statusCode, repository);
  }

  /**
   * @returns undefined if only a GET can tell. Some registries refuse every HEAD, and its 404 has no error document
   * @throws ApiProblem if the registry is unavailable or limits its rate
   */
  async head(repository: string, path: string, signal: AbortSignal): Promise<UpstreamResponse | undefined> {
    const { response } = await this.#send("HEAD", repository, path, signal);
    const { statusCode } = response;
    await this.readDocument(response);
    if (statusCode === 429 || (statusCode >= 500 && statusCode !== 501)) throw this.#rejected(statusCode, repository);
    return statusCode === 200 ? response : undefined;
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

  /** Logs in if the registry requires it. */
  async #send(method: Method, repository: string, path: string, signal: AbortSignal): Promise<Result> {
    const url = new URL(`${this.#url}/v2/${repository}/${path}`);
    try {
      const sent = this.#findAuthorization(repository);
      let result = await this.#follow(method, url, sent, signal);
      if (sent !== undefined && !result.isRedirected && expiredStatuses.has(result.response.statusCode)) {
        await result.response.body.dump();
        result = await this.#follow(method, url, undefined, signal);
      }
      const { response, isRedirected } = result;
      if (response.statusCode !== 401) return result;
      const challenge = String(response.headers["www-authenticate"]);
      if (isRedirected && !bearer.test(challenge)) return result;
      await response.body.dump();
      if (isRedirected) return await this.#sendAnonymously(method, result.url, repository, challenge, signal);
      if (this.#ecrLogin?.authorization === sent) this.#ecrLogin = undefined;
      const logIn = (): Promise<string | undefined> =>
        this.#authenticate(challenge, repository, AbortSignal.timeout(loginMilliseconds));
      // A concurrent request may have received a new token meanwhile.
      const known = this.#findAuthorization(repository) ?? sent;
      const authorization = known === sent ? await withDeadline(share(this.#logins, repository, logIn), signal) : known;
      return await this.#follow(method, url, authorization, signal);
    } catch (error) {
      throw error instanceof ApiProblem ? error : this.fail("cannot be reached", error);
    }
  }

  /** A vanity domain redirects to a registry with a token service of its own, which must not get the credential. */
  async #sendAnonymously(
    method: Method,
    url: URL,
    repository: string,
    challenge: string,
    signal: AbortSignal,
  ): Promise<Result> {
    const remote = /^\/v2\/(.+)\/(?:manifests|blobs|referrers|tags)\//.exec(url.pathname)?.[1] ?? repository;
    const key = `${url.origin}/${remote}`;
    const logIn = (): Promise<string> =>
      this.#requestToken(challenge, remote, key, undefined, AbortSignal.timeout(loginMilliseconds));
    const authorization =
      this.#authorizations.get(key) ?? (await withDeadline(share(this.#logins, key, logIn), signal));
    return { ...(await this.#follow(method, url, authorization, signal)), isRedirected: true };
  }

  async #follow(method: Method, first: URL, authorization: string | undefined, signal: AbortSignal): Promise<Result> {
    for (let url = first, redirects = 0; redirects <= maxRedirects; redirects += 1) {
      if (url.protocol !== "https:" && !this.#url.startsWith(`${url.protocol}//`)) {
        throw this.fail("has referred to a URL without TLS");
      }
      const isRedirected = url.origin !== first.origin;
      const isTrusted = authorization !== undefined && !isRedirected;
      const headers = { accept, "user-agent": "quorumkit-maif", ...(isTrusted && { authorization }) };
      const response = await request(url, { dispatcher: this.#agent, method, headers, signal });
      const { location } = response.headers;
      if (Math.floor(response.statusCode / 100) !== 3 || typeof location !== "string")
        return { response, isRedirected, url };
      await response.body.dump();
      url = new URL(location, url);
    }
    throw this.fail(`has redirected more than ${maxRedirects} times`);
  }

  #findAuthorization(repository: string): string | undefined {
    if (this.options.ecrRegion === undefined) return this.#authorizations.get(repository);
    const login = this.#ecrLogin;
    return login !== undefined && login.renewAt > Date.now() ? login.authorization : undefined;
  }

  async #getCredential(signal: AbortSignal): Promise<string | undefined> {
    const { registry, username, password, ecrRegion: region, ecrEndpoint: endpoint } = this.options;
    if (region === undefined) return toBasicAuthorization(username, password);
    // The SDK is large.
    const logIn = async (): Promise<EcrLogin> =>
      (await import("./ecr.ts")).logInToEcr({ region, endpoint }, this.#agent, signal);
    this.#ecrLogin = await share(this.#ecrLogins, registry, logIn).catch((error: unknown) => {
      throw this.fail("has issued no password: check that the node's AWS role allows ecr:GetAuthorizationToken", error);
    });
    return this.#ecrLogin.authorization;
  }

  /** @returns the `Authorization` header that answers a challenge */
  async #authenticate(challenge: string, repository: string, signal: AbortSignal): Promise<string | undefined> {
    const basic = await this.#getCredential(signal);
    if (bearer.test(challenge)) return this.#requestToken(challenge, repository, repository, basic, signal);
    this.#authorizations.set(repository, basic);
    return basic;
  }

  /** @param key under which the token is cached */
  async #requestToken(
    challenge: string,
    repository: string,
    key: string,
    basic: string | undefined,
    signal: AbortSignal,
  ): Promise<string> {
    // Another challenge may come first.
    const parameters = challenge.slice(challenge.search(bearer));
    const field = (name: string): string | undefined => new RegExp(`\\b${name}="([^"]*)"`, "i").exec(parameters)?.[1];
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
    this.#authorizations.set(key, `Bearer ${token}`, { ttl });
    return `Bearer ${token}`;
  }
}
