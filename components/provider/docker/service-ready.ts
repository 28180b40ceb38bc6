/** `quorumkit:docker:ServiceReady`: waits until a container is healthy, and detects when it no longer is. */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import {
  containerHealth,
  containerLogs,
  removed,
  startContainer,
  type ContainerHealth,
  type ContainerPlace,
} from "../container/docker.ts";
import type { Difference, Handler, Properties } from "../core/handler.ts";
import { durationInput, kindOf } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";

const shape = z.object({
  /** The container name, which identifies the resource. */
  container: z.string().min(1),
  /** The container ID. A new container must become healthy again. */
  containerId: z.string(),
  dockerHost: z.string().min(1),
  startTimeout: durationInput.default("90s"),
});

type Inputs = z.output<typeof shape>;

/** Tests replace these operations. */
interface Containers {
  health: (place: ContainerPlace) => Promise<ContainerHealth | undefined>;
  start: (place: ContainerPlace) => Promise<void>;
  logs: (place: ContainerPlace, lines: number) => Promise<string>;
}

/** The implementation that uses the docker command. */
export const containers: Containers = { health: containerHealth, start: startContainer, logs: containerLogs };

const { standard, byState, inputsOf, changesOf } = kindOf(
  shape,
  ["container"],
  ["container", "containerId", "dockerHost"],
);

export function serviceReady({ health, start, logs }: Containers): Handler {
  const waitFor = async (inputs: Inputs, signal: AbortSignal): Promise<Properties> => {
    const limit = parseDuration(inputs.startTimeout);
    let started = false;
    const look = async (): Promise<ContainerHealth> => {
      const found = await health(inputs);
      if (found === undefined) throw removed(inputs);
      if (!started && isStopped(found)) {
        started = true;
        await start(inputs);
      }
      return found;
    };
    const { done, seen } = await poll(look, isWell, limit, signal);
    if (done) return { ...inputs, status: "healthy" };
    const lines = [
      `container ${inputs.container} was not healthy within ${limit / 1000} s (start_timeout of the target): ${describe(seen)}`,
      ...(seen.said === "" ? [] : [`Its health check said: ${seen.said}`]),
      `The last that it wrote:\n${await logs(inputs, 20)}`,
    ];
    throw new Error(lines.join("\n"));
  };

  return {
    ...standard,
    byState,
    outputs: ["status"],

    async diff(_context, _id, old, news): Promise<Difference> {
      const inputs = inputsOf(news);
      const changes = changesOf(old, inputs);
      if (changes.length > 0) return { changes, notes: [] };
      const found = await health(inputs);
      if (found !== undefined && isWell(found)) return { changes, notes: [] };
      const reason = found === undefined ? "it does not exist" : describe(found);
      return {
        changes: [{ path: "status", kind: "update", input: false }],
        notes: [`the container is not healthy (${reason}): it will be started if it is stopped, and waited for`],
      };
    },

    async create({ signal }, news) {
      const inputs = inputsOf(news);
      return { id: inputs.container, state: await waitFor(inputs, signal) };
    },

    async read(_context, _id, old) {
      const parsed = shape.safeParse(old);
      if (!parsed.success) return undefined;
      const found = await health(parsed.data);
      if (found === undefined) return undefined;
      const status = isWell(found) ? "healthy" : "unhealthy";
      return { inputs: parsed.data, state: { ...parsed.data, status } };
    },

    update({ signal }, _id, _old, news) {
      return waitFor(inputsOf(news), signal);
    },
  };
}

function isWell({ status, health }: ContainerHealth): boolean {
  return status === "running" && (health === "healthy" || health === "none");
}

function isStopped({ status }: ContainerHealth): boolean {
  return status === "exited" || status === "created";
}

function describe({ status, exitCode, health }: ContainerHealth): string {
  if (status !== "running") return `it is ${status} (exit code ${exitCode})`;
  return health === "starting" ? "its health check has not passed yet" : `its health check calls it ${health}`;
}
