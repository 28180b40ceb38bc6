/**
 * The tokens of Docker's token authentication. A token is the client's credential, encrypted together with its scopes and
 * expiry. Each request is still authorized with that credential, so revoking it takes effect at once.
 */
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from "node:crypto";
import { LRUCache } from "lru-cache";
import { ApiProblem } from "../../../http/problem.ts";
import { StoreFullError } from "../../../store/errors.ts";
import { areAllNodesCurrent, type ArtifactContext } from "../context.ts";
import { decode, keys } from "../layout.ts";
import { ensureRandom } from "../transactions.ts";

export interface Claims {
  /** With neither this nor `ollamaKey`, the client is anonymous. */
  readonly credential?: string | undefined;
  readonly ollamaKey?: string | undefined;
  /** The digest of the only blob that it can download. Such a token is sent in the URL. */
  readonly blob?: string;
  /** As the client has requested them, for example `repository:team/app:pull,push`. */
  readonly scopes: readonly string[];
}

type Sealed = Claims & { readonly expiresAt: number };

const prefix = "maif.v1.";
const nonceBytes = 12;
const tagBytes = 16;

export function isToken(text: string): boolean {
  return text.startsWith(prefix);
}

/** @param wanted a scope with one action */
export function hasScope({ scopes }: Claims, wanted: string): boolean {
  const resource = wanted.slice(0, wanted.lastIndexOf(":") + 1);
  const actions = scopes.flatMap((scope) =>
    scope.startsWith(resource) ? scope.slice(resource.length).split(",") : [],
  );
  return actions.includes("*") || actions.includes(wanted.slice(resource.length));
}

export class Tokens {
  readonly #deps: ArtifactContext;
  /** In memory, so that tokens work without a quorum. */
  #key: Buffer | undefined;
  readonly #opened = new LRUCache<string, Sealed>({ max: 1_000 });

  constructor(deps: ArtifactContext) {
    this.#deps = deps;
  }

  /** Whether every node will accept a token. */
  get areAvailable(): boolean {
    return this.#key !== undefined && areAllNodesCurrent(this.#deps);
  }

  /**
   * Loads the key before the node serves. If there is none and the store refuses a new one, because it is full or the region
   * is no longer the primary, the node must still start.
   * @throws StoreError
   */
  async start(): Promise<void> {
    await this.refreshKey().catch(async (error: unknown) => {
      if (error instanceof StoreFullError || error instanceof ApiProblem) return;
      // etcd's NOSPACE alarm may last until a rolling update has raised the quota, and that update waits for this node.
      const { healthy, lastError } = await this.#deps.rawStore.status();
      if (healthy || lastError?.code !== "no_space") throw error;
    });
  }

  /**
   * A standby region gets the key from the primary.
   * @throws ApiProblem, StoreError
   */
  async refreshKey(): Promise<void> {
    const { store, rawStore, outOfStep } = this.#deps;
    const entry = await rawStore.get(keys.signingKey, { consistency: "stale" });
    if (entry === null && outOfStep()) return;
    const secret = entry === null ? await ensureRandom(store, keys.signingKey) : decode<string>(entry).value;
    this.#key = createHmac("sha256", secret).update("registry tokens").digest();
  }

  /** @throws ApiProblem */
  issue(claims: Claims, seconds: number): string {
    if (this.#key === undefined) {
      throw new ApiProblem("overloaded", "this node cannot issue tokens yet", { headers: { "retry-after": "1" } });
    }
    const nonce = randomBytes(nonceBytes);
    const cipher = createCipheriv("aes-256-gcm", this.#key, nonce);
    const sealed: Sealed = { ...claims, expiresAt: this.#deps.now() + seconds * 1000 };
    const body = Buffer.concat([cipher.update(JSON.stringify(sealed)), cipher.final()]);
    return prefix + Buffer.concat([nonce, cipher.getAuthTag(), body]).toString("base64url");
  }

  /** Undefined if the token is not ours, or has expired. */
  open(token: string): Claims | undefined {
    const sealed = this.#opened.get(token) ?? this.#decrypt(token);
    return sealed !== undefined && sealed.expiresAt > this.#deps.now() ? sealed : undefined;
  }

  #decrypt(token: string): Sealed | undefined {
    if (this.#key === undefined || !isToken(token)) return undefined;
    const bytes = Buffer.from(token.slice(prefix.length), "base64url");
    try {
      const nonce = bytes.subarray(0, nonceBytes);
      const decipher = createDecipheriv("aes-256-gcm", this.#key, nonce, { authTagLength: tagBytes });
      decipher.setAuthTag(bytes.subarray(nonceBytes, nonceBytes + tagBytes));
      const text = Buffer.concat([decipher.update(bytes.subarray(nonceBytes + tagBytes)), decipher.final()]);
      const sealed = JSON.parse(text.toString()) as Sealed;
      this.#opened.set(token, sealed);
      return sealed;
    } catch {
      return undefined;
    }
  }
}
