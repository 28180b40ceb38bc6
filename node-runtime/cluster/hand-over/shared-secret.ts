/** A secret shared between nodes. The previous one is accepted until every running node has the new one. */
import { createHmac } from "node:crypto";
import { join } from "node:path";
import { z } from "zod";
import { tryReadJson } from "../../common/files.ts";
import { writeDurably } from "../durable-file.ts";
import type { HandedOver, Keys } from "./next-step.ts";

// A node stores its active credentials next to its data, because peers still know it by them after a restart.

export function keptPath(dataDirectory: string, file: string): string {
  return join(dataDirectory, "keys", file);
}

/** Returns the stored value, or undefined if it is missing or unreadable. */
export async function readKept<Schema extends z.ZodType>(
  path: string,
  schema: Schema,
): Promise<z.output<Schema> | undefined> {
  return schema.safeParse(await tryReadJson(path)).data;
}

export interface SharedSecretOptions {
  name: string;
  /** Path of the file that stores it. */
  path: string;
  /** The configured secret, if any. */
  secret: string | undefined;
  /** Whether nodes authenticate to each other with it. If so, it is used only once all accept it; otherwise there is no wait. */
  isProven: boolean;
  /** Whether there are other nodes. If not, a new secret replaces the old one immediately. */
  hasOthers: boolean;
}

const record = z.object({ secrets: z.array(z.string()) });

export class SharedSecret implements HandedOver {
  readonly name: string;
  readonly disrupts = false;
  readonly waitsForAbsent = false;
  readonly #options: SharedSecretOptions;
  #wanted: string | undefined;
  /** The active secret comes first. */
  #secrets: readonly string[];
  #hasJoined = false;
  readonly #followers: ((secrets: readonly string[]) => void)[] = [];

  static async open(options: SharedSecretOptions): Promise<SharedSecret> {
    const before = options.hasOthers ? await readKept(options.path, record) : undefined;
    const secret = new SharedSecret(options, before?.secrets ?? []);
    secret.want(options.secret);
    return secret;
  }

  private constructor(options: SharedSecretOptions, before: readonly string[]) {
    this.name = options.name;
    this.#options = options;
    this.#wanted = options.secret;
    this.#secrets = before;
  }

  /** Calls the listener with the accepted secrets, the active one first: immediately and on every change. */
  follow(follower: (secrets: readonly string[]) => void): void {
    this.#followers.push(follower);
    follower(this.#accepted);
  }

  /** Sets the secret that the config now specifies. */
  want(secret: string | undefined): void {
    const { isProven, hasOthers } = this.#options;
    this.#wanted = secret;
    if (secret === undefined) {
      this.#become([]);
      return;
    }
    const others = hasOthers ? this.#secrets.filter((each) => each !== secret) : [];
    // The previous secret stays active until all nodes accept the new one.
    this.#become(
      isProven && others.length > 0 && this.#secrets[0] !== secret ? [...others, secret] : [secret, ...others],
    );
  }

  get inUse(): Keys {
    return keysOf(this.#secrets);
  }

  get wanted(): Keys {
    return keysOf(this.#config);
  }

  /** Call once the node is part of its cluster. Peers then know it by its active secret. */
  async joined(): Promise<void> {
    this.#hasJoined = true;
    this.#become(this.#secrets);
    await this.#keep();
  }

  accept(): Promise<void> {
    return Promise.resolve();
  }

  show(): Promise<void> {
    this.#become(this.#newestFirst);
    return this.#keep();
  }

  drop(): Promise<void> {
    this.#become(this.#config);
    return this.#keep();
  }

  get #config(): readonly string[] {
    return this.#wanted === undefined ? [] : [this.#wanted];
  }

  get #newestFirst(): readonly string[] {
    return [...this.#config, ...this.#secrets.filter((each) => each !== this.#wanted)];
  }

  /** Until the node has joined it uses the configured secret, because the members that admit it may accept no other. */
  get #accepted(): readonly string[] {
    return this.#hasJoined ? this.#secrets : this.#newestFirst;
  }

  #become(secrets: readonly string[]): void {
    this.#secrets = secrets;
    for (const follower of this.#followers) follower(this.#accepted);
  }

  async #keep(): Promise<void> {
    if (this.#hasJoined && this.#options.hasOthers) await writeDurably(this.#options.path, { secrets: this.#secrets });
  }
}

/** Returns a fingerprint that reveals only whether two nodes have the same secret. */
function nameOf(secret: string): string {
  return createHmac("sha256", secret).update("quorumkit shared secret").digest("base64url").slice(0, 16);
}

function keysOf(secrets: readonly string[]): Keys {
  const accepts = secrets.map(nameOf);
  return { accepts, shows: accepts[0] ?? "none" };
}
