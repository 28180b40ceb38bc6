/** A secret that nodes share: the one before is accepted until every node that is up has the new one. */
import { createHmac } from "node:crypto";
import { join } from "node:path";
import { z } from "zod";
import { tryReadJson } from "../../common/files.ts";
import { writeDurably } from "../durable-file.ts";
import type { HandedOver, Keys } from "./next-step.ts";

// Where a node keeps the keys that it has in use, beside its data: after a restart the other nodes know it by them.

/** The path of one of the files. */
export function keptPath(dataDirectory: string, file: string): string {
  return join(dataDirectory, "keys", file);
}

/** What was kept; undefined where there is nothing that can be read. */
export async function readKept<Schema extends z.ZodType>(
  path: string,
  schema: Schema,
): Promise<z.output<Schema> | undefined> {
  return schema.safeParse(await tryReadJson(path)).data;
}

export interface SharedSecretOptions {
  name: string;
  /** Where it is kept. */
  path: string;
  /** The one of the config; undefined where there is none. */
  secret: string | undefined;
  /** Whether nodes prove it to each other: then it is used only when all accept it. Others wait for nobody. */
  isProven: boolean;
  /** Whether there are other nodes: without any a new one counts at once, alone. */
  hasOthers: boolean;
}

const record = z.object({ secrets: z.array(z.string()) });

export class SharedSecret implements HandedOver {
  readonly name: string;
  readonly disrupts = false;
  readonly waitsForAbsent = false;
  readonly #options: SharedSecretOptions;
  #wanted: string | undefined;
  /** The one that is used first. */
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

  /** Tells the secrets to accept, the one to use first: now, and whenever they change. */
  follow(follower: (secrets: readonly string[]) => void): void {
    this.#followers.push(follower);
    follower(this.#accepted);
  }

  /** The config has this one now. */
  want(secret: string | undefined): void {
    const { isProven, hasOthers } = this.#options;
    this.#wanted = secret;
    if (secret === undefined) {
      this.#become([]);
      return;
    }
    const others = hasOthers ? this.#secrets.filter((each) => each !== secret) : [];
    // One that was in use stays the one to use until all accept the new one.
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

  /** The node is one of its cluster: the others know it by what it uses. */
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

  /** Until the node has joined it uses the one of the config: those who are to let it in may accept no other. */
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

/** Says whether two nodes have the same secret, and nothing else of it. */
function nameOf(secret: string): string {
  return createHmac("sha256", secret).update("quorumkit shared secret").digest("base64url").slice(0, 16);
}

function keysOf(secrets: readonly string[]): Keys {
  const accepts = secrets.map(nameOf);
  return { accepts, shows: accepts[0] ?? "none" };
}
