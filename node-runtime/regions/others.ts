/** Client for the APIs of the other regions. */
import type { z } from "zod";
import { CallError, type Calls } from "./calls.ts";
import {
  digestForm,
  type Line,
  lineForm,
  type Outcome,
  type Position,
  progressForm,
  regionsPath,
  type RegionStatus,
  statusForm,
} from "./forms.ts";
import type { Settings } from "./settings.ts";

/** The primary sends a line every second, so a stream that is idle for this long is dead even if TCP is still connected. */
const silenceMilliseconds = 10_000;

/** All methods except `statuses` throw CallError. */
export interface Others {
  status(region: string): Promise<RegionStatus>;
  /** Omits the regions that do not respond. */
  statuses(except?: string): Promise<RegionStatus[]>;
  digest(region: string): Promise<z.output<typeof digestForm>>;
  stream(
    region: string,
    from: { epoch: number; position: Position | null },
    signal: AbortSignal,
  ): AsyncIterable<Line[]>;
  run(region: string, procedure: "switch" | "fail-over", body: object): Promise<Outcome>;
}

export function othersAt(calls: Calls, settings: () => Settings, token: () => string | undefined): Others {
  const at = (region: string, path: string) => {
    const url = settings().regions.find(({ name }) => name === region)?.url;
    if (url === undefined) throw new CallError(`there is no region ${region} in multi_region.regions`);
    return { url, path: `${regionsPath}/${path}`, token: token() };
  };
  const status = async (region: string): Promise<RegionStatus> => {
    const call = { ...at(region, "status"), answer: statusForm, timeoutMilliseconds: settings().timeout };
    const answer = await calls.json(call);
    if (answer.region !== region) throw new CallError(`${call.url} leads to ${answer.region}, not to ${region}`);
    return answer;
  };
  return {
    status,
    statuses: async (except) => {
      const asked = settings().regions.filter(({ name }) => name !== settings().region && name !== except);
      const answers = await Promise.allSettled(asked.map(({ name }) => status(name)));
      return answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
    },
    digest: (region) =>
      calls.json({ ...at(region, "digest"), answer: digestForm, timeoutMilliseconds: settings().rto }),
    stream: (region, body, signal) =>
      calls.lines({
        ...{ ...at(region, "stream"), method: "POST", body, signal },
        ...{ answer: lineForm, timeoutMilliseconds: silenceMilliseconds },
      }),
    run: (region, procedure, body) => runProcedure(calls, { ...at(region, procedure), body }, () => undefined),
  };
}

/** Requests a switchover, a failover or a drill, and waits for it to finish. @throws CallError */
export async function runProcedure(
  calls: Calls,
  call: { url: string; path: string; token: string | undefined; body: object },
  onStep: (step: string) => void,
): Promise<Outcome> {
  const timeoutMilliseconds = silenceMilliseconds;
  for await (const lines of calls.lines({ ...call, method: "POST", answer: progressForm, timeoutMilliseconds })) {
    for (const { step, outcome, error } of lines) {
      if (step !== undefined) onStep(step);
      if (error !== undefined) throw new CallError(error);
      if (outcome !== undefined) return outcome;
    }
  }
  throw new CallError(`${call.url} ended its answer early; quorumkit regions status says what has come of it`);
}
