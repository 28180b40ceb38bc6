/** Sends a change or an upload to one backend, without a time limit, and reads its progress records. */
import { StringDecoder } from "node:string_decoder";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { inferenceProblem } from "../problems.ts";
import { PlainAttempt } from "../proxy/attempt.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import { parseError, redact } from "../proxy/backend-errors.ts";
import {
  connectionFailure,
  type Failure,
  finalProblem,
  interruptedMessage,
  nodeFailure,
  recordFailure,
  responseFailure,
} from "../proxy/failure.ts";
import type { Backend } from "../types.ts";
import type { BackendCallDeps } from "./backend-calls.ts";

interface SendOptions {
  signal?: AbortSignal;
  /** Receives every record except an error and `success`. */
  onProgress?: (record: string) => void;
}

const pathsWithProgress: ReadonlySet<string> = new Set(["/api/pull", "/api/push", "/api/create"]);
const maxRecordLength = 1024 * 1024;

/**
 * Resolves if the backend reports success.
 * @throws ApiProblem for the client; the cause is logged
 */
export async function sendChange(
  deps: BackendCallDeps,
  backend: Backend,
  outgoing: BackendRequest,
  options: SendOptions = {},
): Promise<void> {
  options.signal?.throwIfAborted();
  const failure = await send(deps, backend, outgoing, options);
  if (backend.local) await deps.fleet.refresh(backend.name);
  if (failure === undefined) return;
  options.signal?.throwIfAborted();
  const { cause } = failure;
  deps.log.warn({ backend: backend.id, request: outgoing.requestId, cause }, "a request to a model server failed");
  throw finalProblem(failure, backend, 1);
}

function send(
  { client, fleet }: BackendCallDeps,
  backend: Backend,
  outgoing: BackendRequest,
  { signal, onProgress }: SendOptions,
): Promise<Failure | undefined> {
  const { promise, resolve } = Promise.withResolvers<Failure | undefined>();
  // The backend's node sees a change immediately if it forwards it. An upload changes no model.
  const throughNode = Buffer.isBuffer(outgoing.body);
  const decoder = new StringDecoder();
  let status = 0;
  let fromNode = false;
  let rest = "";
  let succeeded = !pathsWithProgress.has(outgoing.path);
  let reported: Failure | undefined;
  const read = (record: string): void => {
    if (record.trim() === "" || reported !== undefined) return;
    const { status: step, error } = (parseJson(record) ?? {}) as { status?: unknown; error?: unknown };
    if (error !== undefined) reported = streamFailure(backend, record);
    else if (step === "success") succeeded = true;
    else onProgress?.(record);
  };
  const cancel = (cause: string): void => {
    attempt.cancel();
    resolve({ outcome: { kind: "unreachable" }, cause });
  };
  const attempt = new PlainAttempt({
    onHead: (_attempt, code, headers) => {
      status = code;
      fromNode = client.isFromNode(backend, headers, throughNode);
    },
    onData: (_attempt, chunk) => {
      const records = (rest + decoder.write(chunk)).split(status < 300 ? "\n" : "\0");
      rest = records.pop() ?? "";
      if (status < 300) for (const record of records) read(record);
      if (rest.length > maxRecordLength) cancel("its response is too large");
    },
    onEnd: () => {
      if (fromNode || status >= 300) {
        resolve(fromNode ? nodeFailure(status, rest) : statusFailure(status, rest));
        return;
      }
      read(rest);
      resolve(reported ?? (succeeded ? undefined : interruption("its response ended without a success record")));
    },
    onFailed: (_attempt, error) => {
      resolve(reported ?? (status === 0 ? connectionFailure(error, attempt.sent) : interruption(error.message)));
    },
  });
  const onAbort = (): void => {
    cancel("the request was cancelled");
  };
  signal?.addEventListener("abort", onAbort, { once: true });
  // A frozen backend would block all further changes of the model.
  const unsubscribe = fleet.onChange(() => {
    if (fleet.find(backend.id)?.healthy === false) cancel("it became unhealthy");
  });
  client.send(backend, outgoing, attempt, throughNode);
  return promise.finally(() => {
    unsubscribe();
    signal?.removeEventListener("abort", onAbort);
  });
}

function interruption(cause: string): Failure {
  return { outcome: { kind: "dropped" }, problem: inferenceProblem("backend-failed", interruptedMessage), cause };
}

/** An error in the progress tells the client why a download or a conversion failed, so it is passed on. */
function streamFailure({ id }: Backend, record: string): Failure {
  const failure = recordFailure(record);
  const detail = `${redact(parseError(record).message)} (on the model server ${id})`;
  return { problem: inferenceProblem("backend-failed", detail), ...failure };
}

function statusFailure(status: number, body: string): Failure {
  const cause = `responded with ${status}: ${body.slice(0, 2_000)}`;
  const message = redact(parseError(body).message) || "the model server rejected the request";
  const problem = new ApiProblem(status === 404 ? "not-found" : "invalid-request", message);
  const failure = status === 404 ? undefined : responseFailure(status, body);
  return failure ?? { outcome: { kind: "neutral" }, problem, cause };
}
