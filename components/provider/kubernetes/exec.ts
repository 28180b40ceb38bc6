/** Runs a command in a container of a pod, like `kubectl exec`. */
import type { Writable } from "node:stream";
import type { KubeConfig, V1Status } from "@kubernetes/client-node";
import type { PodSocket } from "./connection.ts";

export interface ExecRequest {
  namespace: string;
  pod: string;
  container: string;
  command: readonly string[];
  stdout: Writable;
  stderr: Writable;
  signal: AbortSignal;
}

/**
 * @returns the exit code of the command
 * @throws if the command did not start, or if the connection closed before it exited
 */
export async function execInPod(config: KubeConfig, request: ExecRequest): Promise<number> {
  const { namespace, pod, container, command, stdout, stderr, signal } = request;
  const { Exec } = await import("./client.ts");
  const failure = (reason: string | undefined): Error =>
    new Error(`cannot run a command in pod ${namespace}/${pod}: ${reason ?? "no reason given"}`);
  const { promise, resolve } = Promise.withResolvers<V1Status | undefined>();
  const socket = (await new Exec(config)
    .exec(namespace, pod, container, [...command], stdout, stderr, null, false, resolve)
    .catch((error: unknown) => {
      // The library rejects with a WebSocket event, not with an Error.
      throw failure((error as { message?: string }).message);
    })) as PodSocket;
  const giveUp = (): void => {
    resolve(undefined);
  };
  socket.once("close", giveUp);
  signal.addEventListener("abort", giveUp);
  if (signal.aborted) giveUp();
  const status = await promise;
  signal.removeEventListener("abort", giveUp);
  socket.close();
  signal.throwIfAborted();
  if (status === undefined) throw failure("the connection closed before the command exited");
  if (status.status === "Success") return 0;
  const code = status.details?.causes?.find(({ reason }) => reason === "ExitCode")?.message;
  if (code === undefined) throw failure(status.message);
  return Number(code);
}
