/** Waits until a single node has rotated its backup password. The members of a cluster are awaited together instead. */
import { parseDuration } from "@quorumkit/schema";
import type { Context } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import type { ReadyResponse } from "../node/ready.ts";

/** A member must not wait, because the leader rotates the password and may be updated after it. */
function isSingleNode(urn: string): boolean {
  return urn.includes("quorumkit:single-node:SingleNode$");
}

/** Returns what a single node's rotation waits for. Empty for a member of a cluster. */
export function listOwnRotations(urn: string, response: ReadyResponse | undefined): string[] {
  if (!isSingleNode(urn)) return [];
  return response === undefined ? ["the node does not respond"] : (response.pendingRotations ?? []);
}

/** The caller must not roll back if this fails, because some locations may already have the new password. */
export async function waitForOwnRotations(
  { urn, signal }: Pick<Context, "urn" | "signal">,
  probe: () => Promise<ReadyResponse | undefined>,
  timeout: string,
): Promise<void> {
  if (!isSingleNode(urn)) return;
  const check = async (): Promise<string[]> => listOwnRotations(urn, await probe());
  const { done, seen } = await poll(check, (lines) => lines.length === 0, parseDuration(timeout), signal);
  if (done) return;
  throw new Error(
    `the key rotation did not finish within ${timeout} (the target's start_timeout):\n${seen.join("\n")}\nFix that, then run pulumi up again`,
  );
}
