/** Sends one call to Ollama and to the gateway, and reduces both results to what a client can observe. */
import assert from "node:assert/strict";
import Anthropic from "@anthropic-ai/sdk";
import { Ollama } from "ollama";
import OpenAI from "openai";

export interface Clients {
  ollama: Ollama;
  openai: OpenAI;
  anthropic: Anthropic;
  /** For requests that no client library sends. Resolves to the status, the content type and the body. */
  http: (path: string, init?: RequestInit) => Promise<unknown>;
}

/** A result, or the error that the client library threw. */
export interface Observed {
  /** A stream is an array of its records. */
  value?: unknown;
  error?: {
    class: string;
    status: number | undefined;
    reason: string;
    type?: unknown;
    param?: unknown;
    code?: unknown;
  };
}

export interface Case {
  name: string;
  call: (clients: Clients) => Promise<unknown>;
  /** Must match Ollama's result as JSON, so that two equal failures or empty results cannot pass unnoticed. */
  shows: RegExp;
  /** An intended difference. `expect` derives the gateway's result from Ollama's. */
  differs?: { reason: string; expect: (direct: Observed) => Observed } | undefined;
}

export function createClients(url: string, apiKey = "unused"): Clients {
  return {
    ollama: new Ollama({ host: url }),
    openai: new OpenAI({ baseURL: `${url}/v1`, apiKey, maxRetries: 0 }),
    anthropic: new Anthropic({ baseURL: url, apiKey, authToken: null, maxRetries: 0 }),
    http: async (path, init) => {
      const response = await fetch(url + path, { redirect: "manual", ...init });
      const [type] = response.headers.get("content-type")?.split(";") ?? [];
      const text = await response.text();
      if (response.headers.has("location"))
        return { status: response.status, location: response.headers.get("location") };
      const body = type === "application/json" && text !== "" ? (JSON.parse(text) as unknown) : text;
      return {
        status: response.status,
        type,
        allowedOrigin: response.headers.get("access-control-allow-origin"),
        body,
      };
    },
  };
}

export async function compare({ call, shows, differs }: Case, ollama: Clients, gateway: Clients): Promise<void> {
  // The first call fills Ollama's prompt cache, which changes the last digits of probabilities.
  await observe(call, ollama);
  const direct = await observe(call, ollama);
  const through = await observe(call, gateway);
  assert.match(JSON.stringify(direct), shows);
  if (differs === undefined) {
    assert.deepEqual(through, direct);
    return;
  }
  assert.notDeepEqual(through, direct, `this difference no longer exists: ${differs.reason}`);
  assert.deepEqual(through, differs.expect(direct));
}

async function observe(call: Case["call"], clients: Clients): Promise<Observed> {
  try {
    const result = await call(clients);
    if (typeof result !== "object" || result === null || !(Symbol.asyncIterator in result)) {
      return { value: normalize(result) };
    }
    const records = [];
    for await (const record of result as AsyncIterable<unknown>) records.push(normalize(record));
    return { value: records };
  } catch (error) {
    return { error: describeError(error) };
  }
}

const timeField = /^(?:created|created_at|completed_at|expires_at|\w+_duration)$/;
const idField = /^(?:id|item_id|call_id)$/;
/** Excludes model names, which are IDs too. */
const generatedId = /^(chatcmpl|cmpl|resp|msg|call|fc|rs)[-_].*/;

/** Masks generated IDs, times and durations. Their presence and type are still compared. */
function normalize(value: unknown): unknown {
  const text = JSON.stringify(value ?? null, (name, field: unknown) => {
    if (timeField.test(name) && field !== null) return `(${typeof field})`;
    return idField.test(name) && typeof field === "string" ? field.replace(generatedId, "$1") : field;
  });
  return JSON.parse(text);
}

function describeError(error: unknown): NonNullable<Observed["error"]> {
  assert.ok(error instanceof Error);
  if (error instanceof OpenAI.APIError) {
    const { message = error.message, type, param, code } = (error.error ?? {}) as Record<string, string | undefined>;
    return { class: error.constructor.name, status: error.status as number, reason: message, type, param, code };
  }
  if (error instanceof Anthropic.APIError) {
    const { message = error.message, type } =
      (error.error as { error?: Record<string, string> } | undefined)?.error ?? {};
    return { class: error.constructor.name, status: error.status as number, reason: message, type };
  }
  return { class: error.name, status: (error as { status_code?: number }).status_code, reason: error.message };
}

/** Declares that the gateway's error differs in these members only. */
export function otherError(reason: string, members: Partial<Observed["error"]>): NonNullable<Case["differs"]> {
  return { reason, expect: ({ error }) => ({ error: { ...(error ?? assert.fail("Ollama succeeded")), ...members } }) };
}

/** Declares that the gateway's result differs in these members only. */
export function otherValue(reason: string, members: object): NonNullable<Case["differs"]> {
  return { reason, expect: ({ value }) => ({ value: { ...(value as object), ...members } }) };
}

/** Returns a non-streamed and a streamed case. `stream` is typed as `false` only to select one overload of a client. */
export function bothModes(
  shared: Omit<Case, "call">,
  call: (clients: Clients, stream: false) => Promise<unknown>,
): Case[] {
  return [
    { ...shared, call: (clients) => call(clients, false) },
    { ...shared, name: `${shared.name}, streamed`, call: (clients) => call(clients, true as never) },
  ];
}

/** Ollama orders its lists by time, and models from the same second at random. */
export function sortBy<Field extends string, Item extends Record<Field, string>>(items: Item[], field: Field): Item[] {
  return items.toSorted((left, right) => left[field].localeCompare(right[field]));
}
