/** Keeps an update going while the Kubernetes API is overloaded or unreachable. */
import { setTimeout as delay } from "node:timers/promises";
import { parseDuration } from "@quorumkit/schema";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { isTransient } from "./requests.ts";

/** One request with its retries. */
const slowestRequestMs = 70_000;

/**
 * Repeats a create or update that fails with a transient error, until the resource's timeout. It starts from the beginning, as
 * the next `pulumi up` would, so no decision rests on what was read before the error.
 */
export function withRetries(handler: Handler, pauseMs = 2_000): Handler {
  const retry = async <Result>(
    { log, signal }: Context,
    inputs: Properties,
    work: () => Promise<Result>,
  ): Promise<Result> => {
    const timeout = inputs["readyTimeout"] ?? inputs["patience"];
    const timeoutMs = parseDuration(typeof timeout === "string" ? timeout : "5m");
    let deadline: number | undefined;
    for (;;) {
      const started = Date.now();
      try {
        return await work();
      } catch (error) {
        if (!isTransient(error)) throw error;
        // An attempt that outlasted the timeout was making progress, as a long restore does.
        if (deadline === undefined || Date.now() - started > Math.max(timeoutMs, slowestRequestMs)) {
          deadline = Date.now() + timeoutMs;
          await log("info", `retrying after an error of the Kubernetes API: ${error.message.replace(/ Fix: .*/s, "")}`);
        }
        if (Date.now() >= deadline) throw error;
      }
      await delay(pauseMs, undefined, { signal });
    }
  };
  return {
    ...handler,
    create: (context, news) => retry(context, news, () => handler.create(context, news)),
    update: (context, id, old, news) => retry(context, news, () => handler.update(context, id, old, news)),
  };
}
