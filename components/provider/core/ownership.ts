/**
 * Who a directory belongs to, written down in it. The engine may make a new resource for a thing that exists (another
 * parent, `--replace`) and delete the old one after it: that one must not take away what the new one has taken over.
 */
import { randomUUID } from "node:crypto";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { readIfThere, writePrivately } from "./files.ts";

/** Name of the record. */
export const ownerFile = "owner.json";

const shape = z.object({
  /** The resource. */
  urn: z.string(),
  /** What the resource has in its state: two resources may have one URN, the one that goes and the one that comes. */
  token: z.string().min(1),
  /** When it took the directory over. */
  since: z.string(),
});

/** What is written down. */
type Owner = z.output<typeof shape>;

/**
 * Writes down that a directory belongs to a resource from now on, whoever had it. Gives the token for its state. A new
 * resource does it before it touches anything there: whoever had it then notices.
 */
export async function claimDirectory(directory: string, urn: string): Promise<string> {
  const { text, token } = newOwner(urn);
  await writePrivately(join(directory, ownerFile), text);
  return token;
}

/** A record that a resource takes something over now, and the token for its state. */
export function newOwner(urn: string): { text: string; token: string } {
  const owner: Owner = { urn, token: randomUUID(), since: new Date().toISOString() };
  return { text: `${JSON.stringify(owner)}\n`, token: owner.token };
}

/**
 * Whether a directory still belongs to the resource whose state has this token; `undefined` is that of a state from before
 * there were any. Where nothing is written down nobody else has taken it.
 */
export async function ownsDirectory(directory: string, token: unknown): Promise<boolean> {
  return isOwnedBy(await readIfThere(join(directory, ownerFile)), token);
}

/** The same for what is written down. */
export function isOwnedBy(text: string | undefined, token: unknown): boolean {
  return text === undefined || (token !== undefined && parseOwner(text)?.token === token);
}

/**
 * Whether a directory is written down as that of a resource. Where it isn't, an update claims it again: the state is from
 * before there were tokens, the resource has another URN now, or one that was never finished had taken it over.
 */
export async function isClaimed(directory: string, urn: string, token: unknown): Promise<boolean> {
  const owner = await readOwner(directory);
  return owner !== undefined && owner.urn === urn && owner.token === token;
}

/**
 * Sees in an update that the directory is written down as that of its resource. Gives the token for its state. To be done
 * last: where the update fails, the state stays as it was and has to own the directory still.
 */
export async function keepClaim(directory: string, urn: string, token: unknown): Promise<string> {
  return typeof token === "string" && (await isClaimed(directory, urn, token)) ? token : claimDirectory(directory, urn);
}

/** Removes what is written down. Only for a resource that owns the directory, and when it has done all else there. */
export async function releaseDirectory(directory: string): Promise<void> {
  await rm(join(directory, ownerFile), { force: true });
}

/** Who a directory belongs to; undefined where nothing is written down that can be read. */
export async function readOwner(directory: string): Promise<Owner | undefined> {
  const text = await readIfThere(join(directory, ownerFile));
  return text === undefined ? undefined : parseOwner(text);
}

/** Reads what is written down; undefined where it can't be. */
export function parseOwner(text: string): Owner | undefined {
  return shape.safeParse(parseJson(text)).data;
}

/**
 * Remembers which resource of a program wanted a thing first. The engine starts the provider anew for each preview and
 * update.
 */
export class Claims {
  readonly #holders = new Map<string, string>();

  /**
   * Claims a thing for the resource `urn`. Returns the resource that has it already, undefined where that is itself or
   * nobody.
   */
  claim(thing: string, urn: string): string | undefined {
    const holder = this.holder(thing);
    if (holder !== undefined && holder !== urn) return holder;
    this.#holders.set(thing, urn);
    return undefined;
  }

  /** The same, and says in a sentence why the resource can't have it. `name` is what people call the thing. */
  refuse(thing: string, urn: string, name = thing): string | undefined {
    const holder = this.claim(thing, urn);
    if (holder === undefined) return undefined;
    return `${name} is that of ${holder} too. If they are one cluster, remove one of the two components; else give one another name`;
  }

  /** The resource that has a thing. */
  holder(thing: string): string | undefined {
    return this.#holders.get(thing);
  }
}
