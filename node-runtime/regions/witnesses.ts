/** Keys that a majority of three places keeps. The witnesses are plain nodes; this is their key-value API. */
import { z } from "zod";
import { CallError, type Calls } from "./calls.ts";
import { type Drill, drillForm, type PrimaryRecord, recordForm } from "./forms.ts";

/** A value with the revision of its key; null and 0 where there is none. */
export interface Witnessed<Value> {
  readonly value: Value | null;
  readonly revision: number;
}

/** One key. Both methods throw CallError where no witness with a majority answers. */
export interface WitnessedKey<Value> {
  read(): Promise<Witnessed<Value>>;
  /** Writes where the key is still at that revision. @returns the new one; undefined where somebody came first */
  write(value: Value, revision: number): Promise<number | undefined>;
}

export interface Witnesses {
  readonly primary: WitnessedKey<PrimaryRecord>;
  readonly drill: WitnessedKey<Drill>;
  /** Reads the primary's record through each witness. One that runs but has no quorum is not up. Never throws. */
  probe(): Promise<{ url: string; up: boolean }[]>;
}

interface WitnessSettings {
  readonly cluster: string;
  readonly urls: readonly string[];
  readonly token: string | undefined;
  readonly timeoutMilliseconds: number;
}

const pathOf = (cluster: string, name: string): string => `/api/v1/kv/regions/${cluster}/${name}`;

export function witnessesAt(calls: Calls, settings: () => WitnessSettings): Witnesses {
  /** The one that answered last is asked first. */
  let first = 0;

  async function ask<Answer>(
    name: string,
    call: { method?: "PUT"; body?: unknown; answer: z.ZodType<Answer> },
    expected: { code: string; answer: Answer },
  ): Promise<Answer> {
    const { cluster, urls, token, timeoutMilliseconds } = settings();
    const path = pathOf(cluster, name);
    const reasons: string[] = [];
    // A write is sent once: sent again it would find its own revision, and say that somebody came first.
    const ordered = [...urls.slice(first), ...urls.slice(0, first)].slice(0, call.method === "PUT" ? 1 : undefined);
    for (const url of ordered) {
      try {
        return await calls.json({ ...call, url, path, token, timeoutMilliseconds });
      } catch (error) {
        if (error instanceof CallError && error.code === expected.code) return expected.answer;
        reasons.push((error as Error).message);
        first = (urls.indexOf(url) + 1) % urls.length;
      }
    }
    throw new CallError(`no witness with a majority answers (${reasons.join("; ")})`);
  }

  const key = <Value>(name: string, form: z.ZodType<Value>): WitnessedKey<Value> => ({
    read: async () => {
      const answer = z.object({ value: form.nullable(), mod_revision: z.int() });
      const found = await ask(name, { answer }, { code: "not-found", answer: { value: null, mod_revision: 0 } });
      return { value: found.value, revision: found.mod_revision };
    },
    write: async (body, revision) => {
      const call = { method: "PUT", body, answer: z.object({ mod_revision: z.int().optional() }) } as const;
      const path = `${name}?compare_revision=${revision}`;
      return (await ask(path, call, { code: "compare-failed", answer: {} })).mod_revision;
    },
  });
  const probe: Witnesses["probe"] = () => {
    const { cluster, urls, token, timeoutMilliseconds } = settings();
    const call = { path: pathOf(cluster, "primary"), token, timeoutMilliseconds, answer: z.object({}) };
    return Promise.all(
      urls.map(async (url) => {
        const up = await calls.json({ ...call, url }).then(
          () => true,
          (error: unknown) => error instanceof CallError && error.code === "not-found",
        );
        return { url, up };
      }),
    );
  };
  return { primary: key("primary", recordForm), drill: key("drill", drillForm), probe };
}
