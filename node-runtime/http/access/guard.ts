/** Authenticates, authorizes and rate-limits each request. */
import type { NodeConfig } from "@quorumkit/schema";
import type { FastifyRequest } from "fastify";
import type { Logger } from "pino";
import type { Credentials } from "../../config/credentials.ts";
import type { LiveConfig } from "../../config/live-config.ts";
import { boundToLoopback } from "../listeners.ts";
import { ApiProblem } from "../problem.ts";
import { BucketTable, limitedAddress } from "./rate-limits.ts";
import { credentialOf, type Holder, keyHeaders, Keyring } from "./keyring.ts";
import { createNetworkCheck, isLoopbackAddress, isLoopbackHost, type NetworkCheck } from "../../common/networks.ts";
import { type HostAllowlist, createHostAllowlist } from "../../common/own-names.ts";
import { grants, permissionFor, type Access } from "./permissions.ts";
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
const adminPaths = ["/api/maintenance/", "/api/v1/maintenance/", "/api/debug/", "/admin/"];

/** Returns a route's declared access level (`config.access`), or derives it from the pattern. */
export function accessOf(pattern: string, declared: Access | undefined): Access {
  return declared ?? (adminPaths.some((prefix) => pattern.startsWith(prefix)) ? "admin" : "data");
}

/** State derived from the settings. It is rebuilt completely when they change. */
interface Derived {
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
  #derived: Derived;

  constructor(settings: GuardSettings, now: () => number) {
    this.#now = now;
    this.#derived = derive(settings, now);
  }

  /** Applies changed credentials. Resets the rate limits and verifies tokens again. */
  update(settings: GuardSettings): void {
    this.#derived = derive(settings, this.#now);
    for (const listener of this.#listeners) listener();
  }

  /** Calls the listener after each change. @returns a function that unsubscribes */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Whether the admin routes are open to every client on this host. */
  get adminOpenOnLoopback(): boolean {
    return this.#asksNobodyHere && this.#derived.settings.boundToLoopback;
  }

  /** Whether the admin routes are unusable for every client. */
  get adminClosed(): boolean {
    return this.#hasNoCredential && !this.#derived.settings.boundToLoopback;
  }

  /** Whether clients on this host may use admin routes without a credential. */
  get #asksNobodyHere(): boolean {
    return this.#derived.settings.security.localAdmin ?? this.#hasNoCredential;
  }

  get #hasNoCredential(): boolean {
    return this.#derived.keyring.isEmpty && this.#derived.tokens.isEmpty;
  }

  /**
   * Prevents DNS rebinding if access depends solely on being on this host. @throws ApiProblem if the Host header is not
   * allowed
   */
  requireOwnName({ headers }: Pick<FastifyRequest, "headers">): void {
    const { ownNames } = this.#derived;
    if (ownNames?.has(headers.host) === false)
      throw new ApiProblem("forbidden", ownNames.formatRejection(headers.host));
  }

  /** Counts the request against the rate limit of its address. @throws ApiProblem if the limit is exceeded */
  limitAddress(request: FastifyRequest): void {
    const { addresses } = this.#derived;
    if (addresses === undefined) return;
    const wait = addresses.take(limitedAddress(request.ip), this.#now());
    if (wait > 0) throw tooMany(`the rate limit of the address ${request.ip} is used up`, wait);
  }

  /**
   * Returns the request's principal, or undefined if no credential is required. Returns a promise only if a token must be
   * verified. @param permission the required permission, if access level and method do not determine it @throws ApiProblem
   * (or rejects with it) if the request is denied
   */
  admit(request: FastifyRequest, access: Access, permission?: string): Holder | undefined | Promise<Holder> {
    const holder = this.check(request, access, permission);
    if (holder instanceof Promise) return holder.then((found) => this.#count(found));
    return holder === undefined ? undefined : this.#count(holder);
  }

  /** Like {@link admit}, but without rate limiting. For admitted requests that are rechecked or need more permissions. */
  check(request: FastifyRequest, access: Access, permission?: string): Holder | undefined | Promise<Holder> {
    if (access === "public") return undefined;
    const { clients, settings } = this.#derived;
    if (clients !== undefined && !clients(request.ip)) {
      throw new ApiProblem("forbidden", `${request.ip} is not in security.client_networks`);
    }
    const needed = permissionFor(access, request.method, settings.security.auth.enabled);
    if (needed === undefined) {
      const { origin } = request.headers;
      if (origin !== undefined && request.routeOptions.config.checksOrigin !== true)
        this.#requireOwnPage(origin, request.method);
      return undefined;
    }
    if (access === "admin" && this.#asksNobodyHere && this.#isLocal(request)) return undefined;
    if (access === "admin" && this.#hasNoCredential) throw adminClosed();
    const wanted = permission ?? needed;
    const holder = this.#authenticate(request);
    if (!(holder instanceof Promise)) return this.#allow(holder, request, wanted);
    return holder.then(
      (found) => this.#allow(found, request, wanted),
      (error: unknown) => {
        throw tokenProblem(error);
      },
    );
  }

  /** Whether the caller could also use the admin routes, and may therefore see more detail. */
  async mayAdminister(request: FastifyRequest): Promise<boolean> {
    try {
      await this.check(request, "admin");
      return true;
    } catch (error) {
      if (error instanceof ApiProblem) return false;
      throw error;
    }
  }

  #authenticate(request: FastifyRequest): Holder | Promise<Holder> {
    const { headers, keyring, tokens } = this.#derived;
    const credential = credentialOf(request, headers);
    if (credential === undefined) {
      const detail = "send the admin token, an API key or a token as `authorization: Bearer …`, or a key in X-API-Key";
      throw unauthorized(detail);
    }
    const digest = keyring.digest(credential.text);
    const holder = keyring.find(digest);
    if (holder !== undefined) return holder;
    let found: Holder | Promise<Holder> | undefined;
    try {
      found = credential.bearer ? tokens.find(credential.text, digest) : undefined;
    } catch (error) {
      throw tokenProblem(error);
    }
    if (found === undefined) throw unauthorized("the credential is not known", true);
    return found;
  }

  /** Checks expiry, source address and permissions. First names the principal on the request, for the audit log. */
  #allow(holder: Holder, request: FastifyRequest, wanted: string): Holder {
    request.holder = holder.name;
    request.credential = holder.kind;
    if (holder.expiresAt !== undefined && holder.expiresAt <= this.#now()) {
      throw unauthorized(`the API key ${holder.name} has expired`, true);
    }
    if (holder.allowedFrom !== undefined && !holder.allowedFrom(request.ip)) {
      throw new ApiProblem("forbidden", `the API key ${holder.name} may not be used from ${request.ip}`);
    }
    const { rbac } = this.#derived.settings.security;
    if (rbac.enabled && !grants(holder.permissions, rbac.roles, wanted)) {
      throw new ApiProblem("forbidden", `this needs the permission ${wanted}, which ${holder.name} doesn't have`);
    }
    return holder;
  }

  #count(holder: Holder): Holder {
    const wait = holder.bucket?.take(this.#now()) ?? 0;
    if (wait > 0) throw tooMany(`the rate limit of ${holder.name} is used up`, wait);
    return holder;
  }

  /** Browsers send some mutating cross-origin requests and only hide the response from the page. */
  #requireOwnPage(origin: string, method: string): void {
    if (method === "GET" || method === "HEAD" || this.#derived.ownNames?.hasOrigin(origin) !== false) return;
    const fix = "name its host in api.allowed_hosts if it is one of yours";
    throw new ApiProblem("forbidden", `a page of ${origin.slice(0, 100)} may not change anything here; ${fix}`);
  }

  /**
   * Without a credential, the admin routes are only for users on this host. That excludes a web page in their browser, a
   * rebound DNS name and a local proxy, all of which show in the headers.
   */
  #isLocal(request: FastifyRequest): boolean {
    const { origin, host } = request.headers;
    const forwarded = request.headers["x-forwarded-for"] ?? request.headers.forwarded ?? request.headers.via;
    const foreignPage = origin !== undefined && origin !== `${request.protocol}://${host ?? ""}`;
    return (
      this.#derived.settings.boundToLoopback &&
      isLoopbackAddress(request.socket.remoteAddress ?? "") &&
      isLoopbackHost(host ?? "localhost") &&
      forwarded === undefined &&
      !foreignPage &&
      // If credentials are configured, a presented one is always checked: it may be wrong, and the audit log names it.
      (this.#hasNoCredential || credentialOf(request, this.#derived.headers) === undefined)
    );
  }
}

function adminClosed(): ApiProblem {
  const fix =
    "set security.admin_token_file, security.admin_token or QUORUMKIT_ADMIN_TOKEN, and send it as a bearer token";
  return new ApiProblem("admin-closed", `no admin credential is configured, so only this machine may do this; ${fix}`);
}

function derive(settings: GuardSettings, now: () => number): Derived {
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

function unauthorized(detail: string, shown = false): ApiProblem {
  const challenge = `Bearer realm="quorumkit"${shown ? ', error="invalid_token"' : ""}`;
  return new ApiProblem("unauthorized", detail, { headers: { "www-authenticate": challenge } });
}

function tooMany(detail: string, waitMilliseconds: number): ApiProblem {
  const headers = { "retry-after": String(Math.ceil(waitMilliseconds / 1000)) };
  return new ApiProblem("too-many-requests", detail, { headers });
}

function tokenProblem(error: unknown): unknown {
  if (error instanceof TokenRefusedError) return unauthorized(error.message, true);
  if (!(error instanceof ProviderUnavailableError)) return error;
  const extras = { headers: { "retry-after": "5" }, cause: error };
  return new ApiProblem("provider-unavailable", `the token can't be checked now: ${error.message}`, extras);
}

/**
 * Creates a guard that tracks the config, and warns at startup if the admin routes are open or closed to all. @param
 * adminToken reports the valid admin tokens, including previous ones
 */
export function guardOf(
  live: LiveConfig,
  adminToken: { subscribe: (take: (tokens: readonly string[]) => void) => void } | undefined,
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
    log.warn(`${missing}: the admin routes are open to everyone on this machine, and to no one else`);
  }
  if (guard.adminClosed) log.warn(`${missing} and the API listens beyond this machine: the admin routes are closed`);
  return guard;
}
