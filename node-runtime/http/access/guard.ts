/** Authenticates, authorizes and rate-limits each request. */
import type { NodeConfig } from "@quorumkit/schema";
import { isConfined } from "@quorumkit/schema/internal/workloads/limits.ts";
import type { FastifyRequest } from "fastify";
import type { Logger } from "pino";
import { keyHeaders } from "@quorumkit/schema/internal/key-headers.ts";
import type { Credentials } from "../../config/credentials.ts";
import type { LiveConfig } from "../../config/live-config.ts";
import { createNetworkCheck, isLoopbackAddress, isLoopbackHost, type NetworkCheck } from "../../common/networks.ts";
import { type HostAllowlist, createHostAllowlist } from "../../common/host-allowlist.ts";
import { boundToLoopback } from "../listeners.ts";
import { ApiProblem } from "../problem.ts";
import { BucketTable, toRateLimitKey, tooManyRequests } from "./rate-limits.ts";
import { readCredential, type Principal, Keyring } from "./keyring.ts";
import { anyPermission, grants, getRequiredPermission, type Access } from "./permissions.ts";
import { authenticateSigV4, hasSigV4, SignatureProblem } from "./sigv4.ts";
import { TokenAuthenticator } from "./tokens/authenticator.ts";
import { ProviderUnavailableError, TokenRefusedError } from "./tokens/token.ts";

/** The guard's inputs. They are read again after each change. */
interface GuardSettings {
  security: NodeConfig["security"];
  credentials: Credentials;
  boundToLoopback: boolean;
  /** The allowed hosts while authentication is disabled. Undefined if any host is allowed. */
  ownNames?: HostAllowlist | undefined;
}

/** Paths that require the admin permission even if their route does not declare it. */
const adminPaths = ["/api/maintenance/", "/api/v1/maintenance/", "/api/debug/", "/debug/", "/admin/"];

/** Returns a route's declared access level (`config.access`), or derives it from the pattern. */
export function getRouteAccess(pattern: string, declared: Access | undefined): Access {
  return declared ?? (adminPaths.some((prefix) => pattern.startsWith(prefix)) ? "admin" : "data");
}

/** State derived from the settings. It is rebuilt completely when they change. */
interface GuardState {
  settings: GuardSettings;
  keyring: Keyring;
  tokens: TokenAuthenticator;
  headers: readonly string[];
  clients: NetworkCheck | undefined;
  addresses: BucketTable | undefined;
  /** Set only if access depends solely on being on this host. */
  ownNames: HostAllowlist | undefined;
}

export class Guard {
  readonly #now: () => number;
  readonly #listeners = new Set<() => void>();
  #state: GuardState;

  constructor(settings: GuardSettings, now: () => number) {
    this.#now = now;
    this.#state = buildState(settings, now);
  }

  /** Applies changed credentials. Resets the rate limits and verifies tokens again. */
  update(settings: GuardSettings): void {
    this.#state = buildState(settings, this.#now);
    for (const listener of this.#listeners) listener();
  }

  /**
   * Calls the listener after each change.
   * @returns a function that unsubscribes
   */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Whether the admin routes are open to every client on this host. */
  get adminOpenOnLoopback(): boolean {
    return this.#allowsLocalAdmin && this.#state.settings.boundToLoopback;
  }

  /** Whether the admin routes are unusable for every client. */
  get adminClosed(): boolean {
    return this.#hasNoCredential && !this.#state.settings.boundToLoopback;
  }

  /** Whether clients on this host may use admin routes without a credential. */
  get #allowsLocalAdmin(): boolean {
    return this.#state.settings.security.localAdmin ?? this.#hasNoCredential;
  }

  get #hasNoCredential(): boolean {
    return this.#state.keyring.isEmpty && this.#state.tokens.isEmpty;
  }

  /**
   * Prevents DNS rebinding if access depends solely on being on this host.
   * @throws ApiProblem if the Host header is not allowed
   */
  requireAllowedHost({ headers }: Pick<FastifyRequest, "headers">): void {
    const { ownNames } = this.#state;
    if (ownNames?.has(headers.host) === false)
      throw new ApiProblem("forbidden", ownNames.formatRejection(headers.host));
  }

  /** @throws ApiProblem if the client's address is not allowed */
  requireClientNetwork(request: FastifyRequest): void {
    if (this.#state.clients?.(request.ip) === false)
      throw new ApiProblem("forbidden", `${request.ip} is not in security.client_networks`);
  }

  /**
   * Counts the request against the rate limit of its address.
   * @throws ApiProblem if the limit is exceeded
   */
  limitAddress(request: FastifyRequest): void {
    const { addresses } = this.#state;
    if (addresses === undefined) return;
    const wait = addresses.take(toRateLimitKey(request.ip), this.#now());
    if (wait > 0) throw tooManyRequests(`rate limit exceeded for address ${request.ip}`, wait);
  }

  /**
   * Returns the request's principal, or undefined if no credential is required. Returns a promise only if a token must be
   * verified.
   * @param permission the required permission, if access level and method do not determine it
   * @throws ApiProblem (or rejects with it) if the request is denied
   */
  admit(request: FastifyRequest, access: Access, permission?: string): Principal | undefined | Promise<Principal> {
    const principal = this.check(request, access, permission);
    if (principal instanceof Promise) return principal.then((found) => this.#applyRateLimit(found));
    return principal === undefined ? undefined : this.#applyRateLimit(principal);
  }

  /** Like {@link admit}, but without rate limiting. For admitted requests that are rechecked or need more permissions. */
  check(request: FastifyRequest, access: Access, permission?: string): Principal | undefined | Promise<Principal> {
    if (access === "public") return undefined;
    this.requireClientNetwork(request);
    const { settings } = this.#state;
    const needed = getRequiredPermission(access, request.method, settings.security.auth.enabled);
    if (needed === undefined) {
      const { origin } = request.headers;
      if (origin !== undefined && request.routeOptions.config.checksOrigin !== true)
        this.#requireAllowedOrigin(origin, request.method);
      return undefined;
    }
    if (access === "admin" && this.#allowsLocalAdmin && this.#isLocal(request)) return undefined;
    if (access === "admin" && this.#hasNoCredential) throw adminClosed();
    if (access === "data" && this.#isAllowedAnonymously(request)) return undefined;
    const required = permission ?? needed;
    const principal = this.#authenticate(request);
    if (!(principal instanceof Promise)) return this.#authorize(principal, request, required);
    return principal.then(
      (found) => this.#authorize(found, request, required),
      (error: unknown) => {
        throw tokenProblem(error);
      },
    );
  }

  /** Like {@link check}, but returns false if the request is denied. */
  async permits(request: FastifyRequest, access: Access, permission?: string): Promise<boolean> {
    try {
      await this.check(request, access, permission);
      return true;
    } catch (error) {
      if (error instanceof ApiProblem) return false;
      throw error;
    }
  }

  /** A presented credential is always checked: it may be wrong, and it has a rate limit. */
  #isAllowedAnonymously(request: FastifyRequest): boolean {
    const isPublic = request.routeOptions.config.allowsAnonymous?.(request) === true;
    return isPublic && readCredential(request, this.#state.headers) === undefined;
  }

  #authenticate(request: FastifyRequest): Principal | Promise<Principal> {
    const { headers, keyring, tokens } = this.#state;
    if (hasSigV4(request)) return authenticateSigV4(request, keyring, this.#now());
    const credential = readCredential(request, headers);
    if (credential === undefined) {
      if (request.routeOptions.config.sigV4 === true)
        throw new SignatureProblem("MissingAuthenticationToken", "set the AWS access key ID to an API key");
      const detail = "send the admin token, an API key or a token as `authorization: Bearer …`, or a key in X-API-Key";
      throw unauthorized(detail);
    }
    const digest = keyring.digest(credential.text);
    const principal = keyring.find(digest);
    if (principal !== undefined) return principal;
    let found: Principal | Promise<Principal> | undefined;
    try {
      found = credential.bearer ? tokens.find(credential.text, digest) : undefined;
    } catch (error) {
      throw tokenProblem(error);
    }
    if (found === undefined) throw unauthorized("unknown credential", true);
    return found;
  }

  /** Checks expiry, source address and permissions. First names the principal on the request, for the audit log. */
  #authorize(principal: Principal, request: FastifyRequest, required: string): Principal {
    request.holder = principal.name;
    request.credential = principal.kind;
    if (principal.expiresAt !== undefined && principal.expiresAt <= this.#now()) {
      throw unauthorized(`the API key ${principal.name} has expired`, true);
    }
    if (principal.allowedFrom !== undefined && !principal.allowedFrom(request.ip)) {
      throw new ApiProblem("forbidden", `the API key ${principal.name} is not allowed from ${request.ip}`);
    }
    const { rbac } = this.#state.settings.security;
    if (rbac.enabled && required !== anyPermission && !grants(principal.permissions, rbac.roles, required)) {
      throw new ApiProblem(
        "forbidden",
        `this request requires the permission ${required}, which ${principal.name} does not have`,
      );
    }
    // The status, metrics and admin routes name collections and count the documents of all tenants.
    if (
      principal.scope !== undefined &&
      isConfined(principal.scope) &&
      request.routeOptions.config.checksScope !== true
    ) {
      throw new ApiProblem(
        "forbidden",
        `the API key ${principal.name} has collections or a filter, so it cannot use this route`,
      );
    }
    return principal;
  }

  #applyRateLimit(principal: Principal): Principal {
    const wait = principal.bucket?.take(this.#now()) ?? 0;
    if (wait > 0) throw tooManyRequests(`rate limit exceeded for ${principal.name}`, wait);
    return principal;
  }

  /** Browsers send some mutating cross-origin requests and only hide the response from the page. */
  #requireAllowedOrigin(origin: string, method: string): void {
    if (method === "GET" || method === "HEAD" || this.#state.ownNames?.hasOrigin(origin) !== false) return;
    const fix = "if you trust this origin, add its host to api.allowed_hosts";
    throw new ApiProblem("forbidden", `cross-origin writes from ${origin.slice(0, 100)} are not allowed; ${fix}`);
  }

  /**
   * Without a credential, the admin routes are only for users on this host. That excludes a web page in their browser, a
   * rebound DNS name and a local proxy, all of which show in the headers.
   */
  #isLocal(request: FastifyRequest): boolean {
    const { origin, host } = request.headers;
    const forwarded = request.headers["x-forwarded-for"] ?? request.headers.forwarded ?? request.headers.via;
    const crossOrigin = origin !== undefined && origin !== `${request.protocol}://${host ?? ""}`;
    return (
      this.#state.settings.boundToLoopback &&
      isLoopbackAddress(request.socket.remoteAddress ?? "") &&
      isLoopbackHost(host ?? "localhost") &&
      forwarded === undefined &&
      !crossOrigin &&
      // If credentials are configured, a presented one is always checked: it may be wrong, and the audit log names it.
      (this.#hasNoCredential || readCredential(request, this.#state.headers) === undefined)
    );
  }
}

function adminClosed(): ApiProblem {
  const fix =
    "set security.admin_token_file, security.admin_token or QUORUMKIT_ADMIN_TOKEN, and send it as a bearer token";
  return new ApiProblem(
    "admin-closed",
    `no admin credential is configured, so admin requests are allowed only from localhost; ${fix}`,
  );
}

function buildState(settings: GuardSettings, now: () => number): GuardState {
  const { security, credentials, ownNames } = settings;
  const { requestsPerSecond: perSecond, burstSize } = security.addressRateLimit;
  return {
    settings,
    keyring: new Keyring(credentials, now()),
    tokens: new TokenAuthenticator(security, credentials, now),
    headers: keyHeaders(security),
    clients: security.clientNetworks.length === 0 ? undefined : createNetworkCheck(security.clientNetworks),
    addresses: perSecond === undefined ? undefined : new BucketTable({ perSecond, burst: burstSize ?? 2 * perSecond }),
    ownNames: security.auth.enabled ? undefined : ownNames,
  };
}

function unauthorized(detail: string, presented = false): ApiProblem {
  const challenge = `Bearer realm="quorumkit"${presented ? ', error="invalid_token"' : ""}`;
  return new ApiProblem("unauthorized", detail, { headers: { "www-authenticate": challenge } });
}

function tokenProblem(error: unknown): unknown {
  if (error instanceof TokenRefusedError) return unauthorized(error.message, true);
  if (!(error instanceof ProviderUnavailableError)) return error;
  const extras = { headers: { "retry-after": "5" }, cause: error };
  return new ApiProblem("provider-unavailable", `cannot verify the token: ${error.message}`, extras);
}

/**
 * Creates a guard that tracks the config, and warns at startup if the admin routes are open or closed to all.
 * @param adminToken reports the valid admin tokens, including previous ones
 */
export function createGuard(
  live: LiveConfig,
  adminToken: { subscribe: (listener: (tokens: readonly string[]) => void) => void } | undefined,
  log: Pick<Logger, "warn">,
  now: () => number,
): Guard {
  let formerAdminTokens: readonly string[] = [];
  const settings = (): GuardSettings => ({
    security: live.current.security,
    credentials: { ...live.credentials, formerAdminTokens },
    boundToLoopback: boundToLoopback(live.current),
    ownNames: createHostAllowlist(live.current, live.current.api.host),
  });
  const guard = new Guard(settings(), now);
  const update = (): void => {
    guard.update(settings());
  };
  adminToken?.subscribe((tokens) => {
    formerAdminTokens = tokens;
    update();
  });
  live.subscribe(update);
  const missing = "no admin credential is configured";
  if (guard.adminOpenOnLoopback) {
    log.warn(`${missing}: the admin routes are open to every user on this host, and closed to remote clients`);
  }
  if (guard.adminClosed)
    log.warn(`${missing} and the API is reachable from other hosts: the admin routes are disabled`);
  return guard;
}
