/** Client for the APIs of the other regions. */
import { regionStatusSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import type { z } from "zod";
import { CallError, type RegionHttpClient } from "./http-client.ts";
import {
  digestSchema,
  type StreamLine,
  streamLineSchema,
  type Outcome,
  type Position,
  progressSchema,
  regionsPath,
  type RegionStatus,
} from "./schemas.ts";
import type { RegionSettings } from "./settings.ts";

/** The primary sends a line every second, so a stream that is idle for this long is dead even if TCP is still connected. */
const idleTimeoutMilliseconds = 10_000;

const downloadTimeoutMilliseconds = 60_000;

/** All methods except `statuses` throw CallError. */
export interface RemoteRegions {
  status(region: string): Promise<RegionStatus>;
  /** Omits the regions that do not respond. */
  statuses(except?: string): Promise<RegionStatus[]>;
  digest(region: string): Promise<z.output<typeof digestSchema>>;
  stream(
    region: string,
    from: { epoch: number; position: Position | null },
    signal: AbortSignal,
  ): AsyncIterable<StreamLine[]>;
  /** Fetches a workload's bulk data. Undefined for 410. */
  download(region: string, path: string, signal: AbortSignal): Promise<Buffer | undefined>;
  run(region: string, procedure: "switch" | "fail-over", body: object): Promise<Outcome>;
}

export function createRemoteRegions(
  client: RegionHttpClient,
  settings: () => RegionSettings,
  token: () => string | undefined,
): RemoteRegions {
  const endpoint = (region: string, path: string) => {
    const url = settings().regions.find(({ name }) => name === region)?.url;
    if (url === undefined) throw new CallError(`there is no region ${region} in multi_region.regions`);
    return { url, path: `${regionsPath}/${path}`, token: token() };
  };
  const status = async (region: string): Promise<RegionStatus> => {
    const call = { ...endpoint(region, "status"), schema: regionStatusSchema, timeoutMilliseconds: settings().timeout };
    const response = await client.json(call);
    if (response.region !== region)
      throw new CallError(`${call.url} belongs to the region ${response.region}, not to ${region}`);
    return response;
  };
  return {
    status,
    statuses: async (except) => {
      const remote = settings().regions.filter(({ name }) => name !== settings().region && name !== except);
      const responses = await Promise.allSettled(remote.map(({ name }) => status(name)));
      return responses.flatMap((response) => (response.status === "fulfilled" ? [response.value] : []));
    },
    digest: (region) =>
      client.json({ ...endpoint(region, "digest"), schema: digestSchema, timeoutMilliseconds: settings().rto }),
    stream: (region, body, signal) =>
      client.lines({
        ...endpoint(region, "stream"),
        method: "POST",
        body,
        signal,
        schema: streamLineSchema,
        timeoutMilliseconds: idleTimeoutMilliseconds,
      }),
    download: (region, path, signal) =>
      client
        .bytes({ ...endpoint(region, ""), path, signal, timeoutMilliseconds: downloadTimeoutMilliseconds })
        .catch((error: unknown) => {
          if (error instanceof CallError && error.status === 410) return undefined;
          throw error;
        }),
    run: (region, procedure, body) => runProcedure(client, { ...endpoint(region, procedure), body }, () => undefined),
  };
}

/**
 * Requests a switchover, a failover or a drill, and waits for it to finish.
 * @throws CallError
 */
export async function runProcedure(
  client: RegionHttpClient,
  call: { url: string; path: string; token: string | undefined; body: object },
  onStep: (step: string) => void,
): Promise<Outcome> {
  const timeoutMilliseconds = idleTimeoutMilliseconds;
  for await (const lines of client.lines({ ...call, method: "POST", schema: progressSchema, timeoutMilliseconds })) {
    for (const { step, outcome, error } of lines) {
      if (step !== undefined) onStep(step);
      if (error !== undefined) throw new CallError(error);
      if (outcome !== undefined) return outcome;
    }
  }
  throw new CallError(`${call.url} ended its response early; run quorumkit regions status to see the result`);
}
