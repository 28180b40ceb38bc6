/**
 * Keys that are stored by a quorum of three witnesses. Witnesses are ordinary nodes, and this client uses their key-value
 * API.
 */
import { drillSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import * as z from "zod";
import type { RegionSettings } from "./settings.ts";
import { CallError, type RegionHttpClient } from "./http-client.ts";
import { type Drill, type PrimaryRecord, primaryRecordSchema } from "./schemas.ts";

/** A value and its key's revision; null and 0 if the key does not exist. */
export interface Witnessed<Value> {
  readonly value: Value | null;
  readonly revision: number;
}

/** Both methods throw CallError if no witness with a quorum responds. */
export interface WitnessedKey<Value> {
  read(): Promise<Witnessed<Value>>;
  /**
   * Writes if the key is still at that revision.
   * @returns the new revision, or undefined if another writer was first
   */
  write(value: Value, revision: number): Promise<number | undefined>;
}

export interface Witnesses {
  readonly primary: WitnessedKey<PrimaryRecord>;
  readonly drill: WitnessedKey<Drill>;
  /** Reads the primary's record through each witness. A running witness without a quorum counts as down. Never throws. */
  probe(): Promise<{ url: string; up: boolean }[]>;
}

const keyPath = (cluster: string, name: string): string => `/api/v1/kv/regions/${cluster}/${name}`;

export function createWitnesses(client: RegionHttpClient, settings: () => RegionSettings): Witnesses {
  /** The witness that responded last is tried first. */
  let first = 0;

  async function request<Body>(
    name: string,
    call: { method?: "PUT"; body?: unknown; schema: z.ZodType<Body> },
    expected: { code: string; result: Body },
  ): Promise<Body> {
    const { cluster, witnesses: urls, witnessToken: token, timeout: timeoutMilliseconds } = settings();
    const path = keyPath(cluster, name);
    const reasons: string[] = [];
    // A write is never retried, because the retry could conflict with its own first attempt and report a lost race.
    const ordered = [...urls.slice(first), ...urls.slice(0, first)].slice(0, call.method === "PUT" ? 1 : undefined);
    for (const url of ordered) {
      try {
        return await client.json({ ...call, url, path, token, timeoutMilliseconds });
      } catch (error) {
        if (error instanceof CallError && error.code === expected.code) return expected.result;
        reasons.push((error as Error).message);
        first = (urls.indexOf(url) + 1) % urls.length;
      }
    }
    throw new CallError(`no witness with a quorum responds (${reasons.join("; ")})`);
  }

  const key = <Value>(name: string, schema: z.ZodType<Value>): WitnessedKey<Value> => ({
    read: async () => {
      const responseSchema = z.object({ value: schema.nullable(), mod_revision: z.int() });
      const found = await request(
        name,
        { schema: responseSchema },
        { code: "not-found", result: { value: null, mod_revision: 0 } },
      );
      return { value: found.value, revision: found.mod_revision };
    },
    write: async (body, revision) => {
      const call = { method: "PUT", body, schema: z.object({ mod_revision: z.int().optional() }) } as const;
      const path = `${name}?compare_revision=${revision}`;
      return (await request(path, call, { code: "compare-failed", result: {} })).mod_revision;
    },
  });
  const probe: Witnesses["probe"] = () => {
    const { cluster, witnesses: urls, witnessToken: token, timeout: timeoutMilliseconds } = settings();
    const call = { path: keyPath(cluster, "primary"), token, timeoutMilliseconds, schema: z.object({}) };
    return Promise.all(
      urls.map(async (url) => {
        const up = await client.json({ ...call, url }).then(
          () => true,
          (error: unknown) => error instanceof CallError && error.code === "not-found",
        );
        return { url, up };
      }),
    );
  };
  return { primary: key("primary", primaryRecordSchema), drill: key("drill", drillSchema), probe };
}
