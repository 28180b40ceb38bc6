/**
 * Records in a directory which resource owns it. The engine may create a new resource for an existing object (a new parent,
 * `--replace`) and delete the old resource afterwards. That delete must not remove what the new resource has adopted.
 */
import { randomUUID } from "node:crypto";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { readIfExists, writeFileAtomically } from "./files.ts";

export const ownerFile = "owner.json";

const ownerSchema = z.object({
  urn: z.string(),
  /** Also stored in the resource's state, because the old and the new resource may share a URN. */
  token: z.string().min(1),
  /** When the resource claimed the directory. */
  since: z.string(),
});

type OwnerRecord = z.output<typeof ownerSchema>;

/**
 * Records a resource as the directory's owner, replacing any previous owner, and returns the token for its state. A new
 * resource must call this before it changes anything there, so that the previous owner can detect it.
 */
export async function claimDirectory(directory: string, urn: string): Promise<string> {
  const { text, token } = createOwnerRecord(urn);
  await writeFileAtomically(join(directory, ownerFile), text);
  return token;
}

export function createOwnerRecord(urn: string): { text: string; token: string } {
  const owner: OwnerRecord = { urn, token: randomUUID(), since: new Date().toISOString() };
  return { text: `${JSON.stringify(owner)}\n`, token: owner.token };
}

/**
 * Returns whether the resource with this token still owns the directory. The token is undefined in states that predate
 * tokens. If there is no record, no other resource has claimed the directory.
 * @throws if the record is corrupted
 */
export async function ownsDirectory(directory: string, token: unknown): Promise<boolean> {
  const owner = await readOwner(directory);
  return owner === undefined || owner.token === token;
}

/** Like `ownsDirectory`, for the text of a record. */
export function isOwnedBy(text: string | undefined, token: unknown): boolean {
  return text === undefined || parseOwner(text)?.token === token;
}

/**
 * Returns whether the record names this resource. If not, an update claims the directory again: the state predates tokens,
 * the URN has changed, or a resource whose creation never completed had claimed it.
 */
export async function isClaimed(directory: string, urn: string, token: unknown): Promise<boolean> {
  const owner = await readOwner(directory);
  return owner !== undefined && owner.urn === urn && owner.token === token;
}

/**
 * Ensures during an update that the resource owns the directory, and returns the token for its state. Call it last: if the
 * update fails, the old state remains and must still own the directory.
 */
export async function ensureClaim(directory: string, urn: string, token: unknown): Promise<string> {
  return typeof token === "string" && (await isClaimed(directory, urn, token)) ? token : claimDirectory(directory, urn);
}

/** Removes the record. Only the owner may call this, after it has finished everything else in the directory. */
export async function releaseDirectory(directory: string): Promise<void> {
  await rm(join(directory, ownerFile), { force: true });
}

/**
 * Returns undefined if there is no record.
 * @throws if the record is corrupted
 */
export async function readOwner(directory: string): Promise<OwnerRecord | undefined> {
  const path = join(directory, ownerFile);
  return parseOwner(await readIfExists(path), path);
}

/** Like `readOwner`, for the text of a record. The error names `location`. */
export function parseOwner(text: string | undefined, location = ownerFile): OwnerRecord | undefined {
  if (text === undefined) return undefined;
  const owner = ownerSchema.safeParse(parseJson(text)).data;
  if (owner !== undefined) return owner;
  throw new Error(
    `the owner record ${location} is corrupted, so it is unknown which stack manages the files beside it. ` +
      "Fix: if this stack does, delete the record and run the command again",
  );
}

/**
 * Tracks which resource of a program claimed a key first. The engine starts a new provider process for each preview and
 * update.
 */
export class Claims {
  readonly #holders = new Map<string, string>();

  /** Claims a key for the resource `urn`. If a different resource already holds it, returns that resource. */
  claim(key: string, urn: string): string | undefined {
    const holder = this.getHolder(key);
    if (holder !== undefined && holder !== urn) return holder;
    this.#holders.set(key, urn);
    return undefined;
  }

  /** Like `claim`, but returns an error message on conflict. `name` is the key's display name. */
  claimOrExplain(key: string, urn: string, name = key): string | undefined {
    const holder = this.claim(key, urn);
    if (holder === undefined) return undefined;
    return `${name} is also managed by ${holder}. If both components describe the same cluster, remove one of them; otherwise, rename one of the clusters`;
  }

  getHolder(key: string): string | undefined {
    return this.#holders.get(key);
  }
}
