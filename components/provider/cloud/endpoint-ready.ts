/** `quorumkit:cloud:EndpointReady`: a cloud's load balancer has its name minutes before it routes, and DNS follows later. */
import { send } from "@quorumkit/schema/internal/node-api/transport.ts";
import { formatDuration } from "@quorumkit/schema";
import type { z } from "zod";
import { endpointReadyInputs } from "../../resources/host/inputs/cloud.ts";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { nodeRequestOptions, poll } from "../core/requests.ts";
import { createHandler } from "../core/create-handler.ts";

/** The default `dnsMs` covers a health check that turns healthy, and the TTLs in a zone that the global stack created. */
export function endpointReady({ routingMs, dnsMs } = { routingMs: 600_000, dnsMs: 120_000 }): Handler {
  const wait = async ({ log, signal }: Context, inputs: z.output<typeof endpointReadyInputs>): Promise<Properties> => {
    const waitFor = async (urls: readonly string[], timeoutMs: number): Promise<string> => {
      await log("info", `waiting until ${urls.join(" and ")} can be reached`);
      const probeAll = async () => (await Promise.all(urls.map((url) => probe(url, signal)))).flat().join("; ");
      return (await poll(probeAll, (errors) => errors === "", timeoutMs, signal)).seen;
    };
    const direct = new URL(inputs.urls[0] ?? "");
    direct.hostname = inputs.loadBalancer;
    const unreachable = await waitFor([direct.origin], routingMs);
    if (unreachable !== "") {
      throw new Error(
        `the members are ready, but their load balancer did not respond within ${formatDuration(routingMs)}: ${unreachable}. ` +
          "Fix: check the health of its targets, and that this host can reach it, then run pulumi up again",
      );
    }
    const unresolved = await waitFor(inputs.urls, dnsMs);
    if (unresolved !== "") {
      await log(
        "warning",
        `the load balancer responds at ${direct.origin}, but its DNS names do not work from this host yet: ${unresolved}. ` +
          "Resolvers remember a missing name for up to 15 minutes. If it takes longer, check the NS records that delegate the hosted zone",
      );
    }
    return inputs;
  };
  return createHandler(endpointReadyInputs, { getId: () => "endpoint", update: wait });
}

/** Returns the error, if any. Every status counts as a response, because the members of one region may be waiting for the others. */
function probe(url: string, signal: AbortSignal): Promise<string[]> {
  const options = { ...nodeRequestOptions, signal: AbortSignal.any([signal, AbortSignal.timeout(5_000)]) };
  return send(new URL("/health", url).href, options).then(
    () => [],
    (error: unknown) => {
      const { name, code, message } = error as NodeJS.ErrnoException;
      return [`${url}: ${name === "AbortError" ? "timeout" : (code ?? message)}`];
    },
  );
}
