/** Key-value API clients that send one request at a time and record each in the history. */
import { Agent } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { requestJson, TimeoutError, type JsonRequestOptions, type JsonResponse } from "../support/json-request.ts";
import { credentials, type Member } from "./configs.ts";
import {
  isRead,
  type History,
  type Operation,
  type Outcome,
  type ObservedValue,
  type QueueOperation,
} from "./history.ts";
import type { Random } from "../support/random.ts";
import type { KeyPool, Workload } from "./workloads.ts";

/** Longer than the node's 2 s request timeout. */
const timeout = 4_000;
const timedOut = "no answer in time";

/**
 * How long a client avoids a node that timed out, and how long it pauses after each call, in ms. Without the pause, twelve
 * clients would saturate the CPUs and the test would measure an overloaded host.
 */
const avoidMilliseconds = 2_000;
const pauseMilliseconds = 25;

export type Consistency = "linearizable" | "stale";

/** State shared by the clients of a run. */
export interface ClientContext {
  members: readonly Member[];
  workload: Workload;
  keys: KeyPool;
  history: History;
  consistency: Consistency;
  /** Stops every client after its current call. */
  stop: AbortSignal;
}

/**
 * Repeats `call` until the client is stopped. Even-numbered clients stick to one member, so that every member always has
 * load; the others rotate.
 */
export async function repeatCalls(
  number: number,
  { members, stop }: Pick<ClientContext, "members" | "stop">,
  call: (member: Member, agent: Agent) => Promise<Outcome>,
): Promise<void> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const avoided = new Map<string, number>();
  try {
    for (let turn = 0; !stop.aborted; turn += 1) {
      const roaming = number % 2 === 1;
      const member = members[((roaming ? turn : 0) + (number >> 1)) % members.length];
      if (member === undefined) throw new Error("there is no member");
      if (roaming && (avoided.get(member.id) ?? 0) > performance.now()) continue;
      const ended = await call(member, agent);
      if (ended.outcome !== "ok" && ended.reason.endsWith(timedOut)) {
        avoided.set(member.id, performance.now() + avoidMilliseconds);
      }
      await delay(pauseMilliseconds);
    }
  } finally {
    agent.destroy();
  }
}

/** Runs one key-value client until it is stopped. Throws if a node rejects a valid request. */
export function runClient(number: number, load: ClientContext, random: Random): Promise<void> {
  let values = 0;
  const view = {
    number,
    keys: load.keys,
    freshValue: () => {
      values += 1;
      return `${number}.${values}`;
    },
  };
  return repeatCalls(number, load, async (member, agent) => {
    const operation = load.workload.next(view, random);
    const request = { ...toRequest(operation, load.consistency), agent };
    const call = load.history.now();
    const ended = await execute(member, operation, request, (response) => classifyResponse(operation, response));
    load.history.record(number, member.id, call, operation, ended);
    load.keys.recordUse(operation.key, ended.outcome === "unknown", getObservedValue(operation, ended));
    return ended;
  });
}

/** Returns the key's state as observed by a call, or undefined if the call reveals nothing. */
function getObservedValue(operation: Operation, ended: Outcome): ObservedValue | null | undefined {
  if (ended.outcome !== "ok" || ended.applied === false) return undefined;
  if (operation.kind === "delete") return null;
  const value = operation.kind === "read" ? ended.value : operation.value;
  return value === undefined ? null : { value, revision: ended.revision ?? 0 };
}

/** Sends an operation's request. `classify` gets the response, if there is one. */
export function execute(
  member: Member,
  operation: Operation | QueueOperation,
  { path, ...options }: JsonRequestOptions & { path: string },
  classify: (response: JsonResponse) => Outcome,
): Promise<Outcome> {
  return requestJson(`${member.url}${path}`, { ...options, timeout, headers: credentials }).then(
    classify,
    (error: unknown) => classifyError(operation, error),
  );
}

function toRequest(operation: Operation, consistency: Consistency): { path: string; method: string; body?: string } {
  const path = `/api/v1/kv/${operation.key}`;
  switch (operation.kind) {
    case "read":
      return { path: `${path}?consistency=${consistency}`, method: "GET" };
    case "write":
      return { path, method: "PUT", body: operation.value };
    case "cas":
      return {
        path: `${path}?compare_revision=${operation.expected?.revision ?? 0}`,
        method: "PUT",
        body: operation.value,
      };
    case "delete":
      return { path, method: "DELETE" };
  }
}

/** A response that no fault explains. */
class UnexpectedResponse extends Error {
  override readonly name = "UnexpectedResponse";
}

interface ResponseBody {
  value?: string;
  mod_revision?: number;
  code?: string;
  outcome?: string;
}

function classifyResponse(operation: Operation, { status, body }: JsonResponse): Outcome {
  const { value, mod_revision: revision, code } = body as ResponseBody;
  const known = revision === undefined ? {} : { revision };
  if (status === 200) {
    if (operation.kind === "read") return { outcome: "ok", ...known, ...(value === undefined ? {} : { value }) };
    return { outcome: "ok", applied: true, ...known };
  }
  if (code === "not-found" && operation.kind === "read") return { outcome: "ok" };
  if (code === "not-found" && operation.kind === "delete") return { outcome: "ok", applied: false };
  if (code === "compare-failed") return { outcome: "ok", applied: false };
  return classifyFailure(operation, { status, body });
}

/** Classifies an error response. Throws if no fault explains it. */
export function classifyFailure(
  operation: Operation | QueueOperation,
  { status, body }: Pick<JsonResponse, "status" | "body">,
): Outcome {
  const { code = "", outcome } = body as ResponseBody;
  if (status < 500 && status !== 429) {
    throw new UnexpectedResponse(`${operation.kind} ${operation.key}: ${status} ${JSON.stringify(body)}`);
  }
  const reason = `${isRead(operation) ? "read" : "write"}: ${status} ${code}`;
  const harmless = isRead(operation) || outcome === "not-applied" || status === 429;
  return { outcome: harmless ? "failed" : "unknown", reason };
}

/** These errors mean that no connection was established, so nothing was sent. */
const neverSent = new Set(["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH"]);

function classifyError(operation: Operation | QueueOperation, error: unknown): Outcome {
  const code = error instanceof TimeoutError ? timedOut : String((error as NodeJS.ErrnoException).code);
  const reason = `${isRead(operation) ? "read" : "write"}: ${code}`;
  return { outcome: isRead(operation) || neverSent.has(code) ? "failed" : "unknown", reason };
}

/** Lists all keys with a prefix on one member. */
export async function listEntries(member: Member, prefix: string): Promise<Map<string, ObservedValue>> {
  const found = new Map<string, ObservedValue>();
  for (let cursor: string | null = ""; cursor !== null;) {
    const more: string = cursor === "" ? "" : `&cursor=${encodeURIComponent(cursor)}`;
    const url = `${member.url}/api/v1/kv?prefix=${encodeURIComponent(prefix)}&limit=1000${more}`;
    const { status, body } = await requestJson(url, { headers: credentials });
    if (status !== 200) throw new Error(`listing keys at ${member.id}: ${status} ${JSON.stringify(body)}`);
    const page = body as {
      entries: { key: string; value: string; mod_revision: number }[];
      next_cursor: string | null;
    };
    for (const { key, value, mod_revision: revision } of page.entries) found.set(key, { value, revision });
    cursor = page.next_cursor;
  }
  return found;
}

/** Reads all keys of the run from one member and records the reads, so that the checker detects lost writes. */
export async function recordFinalReads(
  client: number,
  member: Member,
  prefix: string,
  history: History,
): Promise<void> {
  const call = history.now();
  const entries = await listEntries(member, prefix);
  for (const key of new Set([...history.keys, ...entries.keys()])) {
    history.record(client, member.id, call, { kind: "read", key }, { outcome: "ok", ...entries.get(key) });
  }
}
