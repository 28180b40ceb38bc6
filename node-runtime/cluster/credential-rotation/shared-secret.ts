/** A secret shared between nodes. The previous one is accepted until every running node has the new one. */
import { createHmac } from "node:crypto";
import { join } from "node:path";
import * as z from "zod";
import { tryReadJson } from "../../common/files.ts";
import { writeJsonDurably } from "../durable-file.ts";
import type { RotatableCredential, CredentialSet } from "./next-step.ts";

// A node stores its active credentials next to its data, because peers still know it by them after a restart.

export function getCredentialPath(dataDirectory: string, file: string): string {
  return join(dataDirectory, "keys", file);
}

/** Returns the stored value, or undefined if it is missing or unreadable. */
export async function readStoredCredential<Schema extends z.ZodType>(
  path: string,
  schema: Schema,
): Promise<z.output<Schema> | undefined> {
  return schema.safeParse(await tryReadJson(path)).data;
}

export interface SharedSecretOptions {
  name: string;
  path: string;
  /** The configured secret, if any. */
  secret: string | undefined;
  /** Whether nodes authenticate to each other with it. If so, it is used only once all accept it; otherwise there is no wait. */
  authenticatesPeers: boolean;
  /** Whether there are other nodes. If not, a new secret replaces the old one immediately. */
  hasOthers: boolean;
}

const storedSecretsSchema = z.object({ secrets: z.array(z.string()) });

export class SharedSecret implements RotatableCredential {
  readonly name: string;
  readonly disrupts = false;
  readonly waitsForAbsent = false;
  readonly #options: SharedSecretOptions;
  #desired: string | undefined;
  /** The active secret comes first. */
  #secrets: readonly string[];
  #hasJoined = false;
  readonly #listeners: ((secrets: readonly string[]) => void)[] = [];

  static async open(options: SharedSecretOptions): Promise<SharedSecret> {
    const before = options.hasOthers ? await readStoredCredential(options.path, storedSecretsSchema) : undefined;
    const secret = new SharedSecret(options, before?.secrets ?? []);
    secret.setDesired(options.secret);
    return secret;
  }

  private constructor(options: SharedSecretOptions, before: readonly string[]) {
    this.name = options.name;
    this.#options = options;
    this.#desired = options.secret;
    this.#secrets = before;
  }

  /** Calls the listener with the accepted secrets, the active one first: immediately and on every change. */
  subscribe(listener: (secrets: readonly string[]) => void): void {
    this.#listeners.push(listener);
    listener(this.#accepted);
  }

  /** Sets the secret that the config now specifies. */
  setDesired(secret: string | undefined): void {
    const { authenticatesPeers, hasOthers } = this.#options;
    this.#desired = secret;
    if (secret === undefined) {
      this.#setSecrets([]);
      return;
    }
    const others = hasOthers ? this.#secrets.filter((each) => each !== secret) : [];
    // The previous secret stays active until all nodes accept the new one.
    this.#setSecrets(
      authenticatesPeers && others.length > 0 && this.#secrets[0] !== secret
        ? [...others, secret]
        : [secret, ...others],
    );
  }

  get inUse(): CredentialSet {
    return toCredentialSet(this.#secrets);
  }

  get desired(): CredentialSet {
    return toCredentialSet(this.#configured);
  }

  /** Call once the node is part of its cluster. Peers then know it by its active secret. */
  async markJoined(): Promise<void> {
    this.#hasJoined = true;
    this.#setSecrets(this.#secrets);
    await this.#persist();
  }

  accept(): Promise<void> {
    return Promise.resolve();
  }

  show(): Promise<void> {
    this.#setSecrets(this.#newestFirst);
    return this.#persist();
  }

  drop(): Promise<void> {
    this.#setSecrets(this.#configured);
    return this.#persist();
  }

  get #configured(): readonly string[] {
    return this.#desired === undefined ? [] : [this.#desired];
  }

  get #newestFirst(): readonly string[] {
    return [...this.#configured, ...this.#secrets.filter((each) => each !== this.#desired)];
  }

  /** Until the node has joined it uses the configured secret, because the members that admit it may accept no other. */
  get #accepted(): readonly string[] {
    return this.#hasJoined ? this.#secrets : this.#newestFirst;
  }

  #setSecrets(secrets: readonly string[]): void {
    this.#secrets = secrets;
    for (const listener of this.#listeners) listener(this.#accepted);
  }

  async #persist(): Promise<void> {
    if (this.#hasJoined && this.#options.hasOthers)
      await writeJsonDurably(this.#options.path, { secrets: this.#secrets });
  }
}

/** Returns a fingerprint that reveals only whether two nodes have the same secret. */
function computeFingerprint(secret: string): string {
  return createHmac("sha256", secret).update("quorumkit shared secret").digest("base64url").slice(0, 16);
}

function toCredentialSet(secrets: readonly string[]): CredentialSet {
  const accepts = secrets.map(computeFingerprint);
  return { accepts, shows: accepts[0] ?? "none" };
}
