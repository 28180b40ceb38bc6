/** Sends requests from a host, using the Node.js installed there. This needs neither an open port nor TCP forwarding. */
import type { ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { PassThrough } from "node:stream";
import { shellQuote } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { JsonResponse } from "@quorumkit/schema/internal/node-api/transport.ts";
import * as z from "zod";
import { fetchReadinessWith, type ReadyResponse } from "../node/ready.ts";
import type { Login } from "./ssh-login.ts";
import { getLogin, type SshTarget, startRemote, UnreachableError } from "./ssh.ts";

export interface SshAccess extends SshTarget {
  /** The path of Node.js on the host. */
  node: string;
}

interface RemoteRequest {
  path: string;
  method?: string;
  /** JSON. */
  body?: string;
  token?: string;
  timeoutMilliseconds: number;
  signal?: AbortSignal | undefined;
}

/** Reads one request per line, and prints one result per line. */
const program = `require("node:readline").createInterface(process.stdin).on("line", (line) => {
  const { id, url, body, timeout, ...options } = JSON.parse(line);
  const print = (result) => console.log(JSON.stringify({ id, ...result }));
  const fail = (error) => print({ error: error.message });
  const read = (response) =>
    require("node:stream/consumers").text(response).then((text) => print({ status: response.statusCode, text }), fail);
  require(url.startsWith("https:") ? "node:https" : "node:http")
    .request(url, { ...options, agent: false, rejectUnauthorized: false, signal: AbortSignal.timeout(timeout) }, read)
    .on("error", fail)
    .end(body);
});`;

/** An update that moves Node.js must query the nodes before it installs it. */
const findRunningNode = String.raw`sed -n 's/^ExecStart=\([^ ]*\) .* start --config .*/\1/p' /etc/systemd/system/quorumkit-*.service | head -n 1`;

const resultSchema = z.object({
  id: z.string(),
  status: z.int().default(0),
  text: z.string().default(""),
  error: z.string().optional(),
});

/** The extra time for ssh to connect. */
const connectMilliseconds = 7_000;

interface Relay {
  ssh: ChildProcess;
  /** Emits each result under the ID of its request, and `error` when ssh exits. */
  results: EventEmitter;
}

/** Waiting for a node means polling, so each host has one relay. It ends with this process, which it does not keep alive. */
const relays = new Map<string, Relay>();

function startRelay(login: Login, script: string, key: string): Relay {
  const lines = new PassThrough();
  const { ssh, exited } = startRemote(login, script, { stdout: (text) => lines.write(text), stderr: () => undefined });
  const results = new EventEmitter().setMaxListeners(0).on("error", () => undefined);
  const relay = { ssh, results };
  const end = (): void => {
    if (relays.get(key) === relay) relays.delete(key);
    results.emit(
      "error",
      new UnreachableError(`a request could not be sent over SSH from ${login.description}. Run the update again`),
    );
  };
  exited.catch(end);
  ssh.once("exit", end).stdin.on("error", end);
  createInterface(lines).on("line", (line) => {
    const result = resultSchema.safeParse(parseJson(line)).data;
    if (result !== undefined) results.emit(result.id, result);
  });
  for (const handle of [ssh, ssh.stdin as Socket, ssh.stdout as Socket, ssh.stderr as Socket]) handle.unref();
  relays.set(key, relay);
  return relay;
}

/** @throws if there is no response */
export async function requestOverSsh(
  access: SshAccess,
  address: string,
  { path, method, body, token, timeoutMilliseconds: timeout, signal }: RemoteRequest,
): Promise<JsonResponse> {
  const script = `node=${shellQuote(access.node)}; [ -x "$node" ] || node=$(${findRunningNode}); exec "$node" -e ${shellQuote(program)}`;
  const login = await getLogin(access).catch((error: unknown) => {
    throw new UnreachableError((error as Error).message, { cause: error });
  });
  const key = [...login.args, script].join(" ");
  const { ssh, results } = relays.get(key) ?? startRelay(login, script, key);
  const id = randomUUID();
  const headers = { authorization: token && `Bearer ${token}`, "content-type": body && "application/json" };
  ssh.stdin?.write(`${JSON.stringify({ id, url: address + path, method, headers, body, timeout })}\n`);
  const timer = setTimeout(() => ssh.kill("SIGKILL"), timeout + connectMilliseconds);
  try {
    const [{ status, text, error }] = (await once(results, id, { signal })) as [z.output<typeof resultSchema>];
    if (error !== undefined) throw new Error(error);
    return { status, text, headers: {}, body: parseJson(text) };
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Like `fetchReadiness`, from a host.
 * @param options.strict throws if the request could not be sent, which says nothing about the node
 */
export async function fetchRemoteReadiness(
  ssh: SshAccess,
  address: string,
  timeoutMilliseconds: number,
  { signal, strict = false }: { signal?: AbortSignal; strict?: boolean },
): Promise<ReadyResponse | undefined> {
  const fetchBody = async (path: string) =>
    (await requestOverSsh(ssh, address, { path, timeoutMilliseconds, signal })).body;
  return fetchReadinessWith(fetchBody).catch((error: unknown) => {
    signal?.throwIfAborted();
    if (strict && error instanceof UnreachableError) throw error;
    return undefined;
  });
}
