/** Writes a key, reads it back and deletes it. Every system has the key-value API, and standbys replicate it. */
import { randomUUID } from "node:crypto";
import type { JsonResponse } from "@quorumkit/schema/internal/node-api/transport.ts";
import { isMap } from "@quorumkit/schema";
import { poll } from "@quorumkit/components/internal/provider/core/requests.ts";
import * as z from "zod";
import { docsPath } from "../../docs.ts";
import type { Finding } from "../checks.ts";
import { ApiError, describeError, type Endpoint } from "./client.ts";
import { type CheckContext, formatAge, peeringFix, requestFailed } from "./context.ts";

export const writeCheck = "Write and read";

/** The standby at which the write must arrive. */
interface Standby {
  endpoint: Endpoint;
  region: string;
  primary: string;
  /** In milliseconds. */
  timeout: number;
}

export async function checkWrite(writer: Endpoint, context: CheckContext, standby?: Standby): Promise<Finding[]> {
  const key = `quorumkit-doctor/${randomUUID()}`;
  const path = `/api/v1/kv/${key}`;
  const value = randomUUID();
  // The first signal ends the wait, so that the key is still deleted. A second one ends the process.
  const controller = new AbortController();
  const interrupt = (): void => {
    controller.abort(new Error("interrupted"));
  };
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  let mayExist = true;
  let result: Finding;
  try {
    // The condition ensures that an existing key is never overwritten.
    const request = { method: "PUT", headers: { "if-none-match": "*" }, body: JSON.stringify(value) } as const;
    const response = await context.client.request(writer, path, request);
    mayExist = !wasRejected(response);
    if (response.status !== 200) throw new ApiError(response);
    if (standby === undefined) {
      await context.client.json(writer, path, z.object({ value: z.literal(value) }));
      result = { name: writeCheck, state: "ok", found: "wrote a key and read it back" };
    } else {
      result = await waitForReplica(standby, { path, value }, context, controller.signal);
    }
  } catch (error) {
    result = requestFailed(writeCheck, error, `look up the response in ${docsPath("troubleshooting.md")}`);
  }
  const cleanup = mayExist ? await deleteProbe(writer, path, context) : [];
  process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  if (controller.signal.aborted && cleanup.length === 0) throw new Error("interrupted");
  return [result, ...cleanup];
}

function wasRejected({ status, body }: JsonResponse): boolean {
  return (status >= 300 && status < 500) || (isMap(body) && body["outcome"] === "not-applied");
}

async function waitForReplica(
  { endpoint, region, primary, timeout }: Standby,
  { path, value }: { path: string; value: string },
  { client }: CheckContext,
  signal: AbortSignal,
): Promise<Finding> {
  const started = performance.now();
  const { done, seen: response } = await poll(
    () => client.request(endpoint, `${path}?consistency=stale`),
    ({ body }) => isMap(body) && body["value"] === value,
    timeout,
    signal,
  );
  const took = formatAge(performance.now() - started);
  const wrote = `wrote a key at the primary ${primary}`;
  if (done) return { name: writeCheck, state: "ok", found: `${wrote} and read it back at ${region} after ${took}` };
  const problem = response.status === 404 ? "has not replicated it" : `responds with ${new ApiError(response).message}`;
  return {
    name: writeCheck,
    state: "failed",
    found: `${wrote}, but after ${took} ${region} ${problem}`,
    fix: peeringFix,
  };
}

/** Returns a finding if the key may still exist. */
async function deleteProbe(writer: Endpoint, path: string, { client }: CheckContext): Promise<Finding[]> {
  try {
    const response = await client.request(writer, path, { method: "DELETE" });
    if (response.status !== 200 && response.status !== 404) throw new ApiError(response);
    return [];
  } catch (error) {
    const found = `the probe key may remain, because its deletion failed: ${describeError(error)}`;
    return [{ name: writeCheck, state: "failed", found, fix: `send DELETE ${path} when the cluster accepts writes` }];
  }
}
