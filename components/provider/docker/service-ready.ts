/** `quorumkit:docker:ServiceReady`: waits until a container is healthy, and detects when it no longer is. */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import { serviceReadyInputs } from "../../resources/host/inputs/docker.ts";
import type { DiffResult, Handler, Properties } from "../core/handler.ts";
import { createHandlerBase } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import {
  containerHealth,
  containerLogs,
  createContainerRemovedError,
  startContainer,
  type ContainerHealth,
  type ContainerRef,
} from "./docker-cli.ts";

type Inputs = z.output<typeof serviceReadyInputs>;

/** Tests replace these operations. */
interface ContainerOperations {
  health: (ref: ContainerRef) => Promise<ContainerHealth | undefined>;
  start: (ref: ContainerRef) => Promise<void>;
  logs: (ref: ContainerRef, lines: number) => Promise<string>;
}

export const containers: ContainerOperations = { health: containerHealth, start: startContainer, logs: containerLogs };

const { standard, byState, parseInputs, diffInputs } = createHandlerBase(
  serviceReadyInputs,
  ["container"],
  ["container", "containerId", "dockerHost"],
);

export function serviceReady({ health, start, logs }: ContainerOperations): Handler {
  const waitUntilHealthy = async (inputs: Inputs, signal: AbortSignal): Promise<Properties> => {
    const timeoutMs = parseDuration(inputs.startTimeout);
    let started = false;
    const checkHealth = async (): Promise<ContainerHealth> => {
      const found = await health(inputs);
      if (found === undefined) throw createContainerRemovedError(inputs);
      if (!started && isStopped(found)) {
        started = true;
        await start(inputs);
      }
      return found;
    };
    const { done, seen } = await poll(checkHealth, isHealthy, timeoutMs, signal);
    if (done) return { ...inputs, status: "healthy" };
    const lines = [
      `container ${inputs.container} was not healthy within ${timeoutMs / 1000} s (the target's start_timeout): ${describeHealth(seen)}`,
      ...(seen.said === "" ? [] : [`Health check output: ${seen.said}`]),
      `Last log lines:\n${await logs(inputs, 20)}`,
    ];
    throw new Error(lines.join("\n"));
  };

  return {
    ...standard,
    byState,
    outputs: ["status"],

    async diff(_context, _id, old, news): Promise<DiffResult> {
      const inputs = parseInputs(news);
      const changes = diffInputs(old, inputs);
      if (changes.length > 0) return { changes, notes: [] };
      const found = await health(inputs);
      if (found !== undefined && isHealthy(found)) return { changes, notes: [] };
      const reason = found === undefined ? "it does not exist" : describeHealth(found);
      return {
        changes: [{ path: "status", kind: "update", input: false }],
        notes: [`the container is not healthy (${reason}): the update will start it if it is stopped, and wait for it`],
      };
    },

    async create({ signal }, news) {
      const inputs = parseInputs(news);
      return { id: inputs.container, state: await waitUntilHealthy(inputs, signal) };
    },

    async read(_context, _id, old) {
      const parsed = serviceReadyInputs.safeParse(old);
      if (!parsed.success) return undefined;
      const found = await health(parsed.data);
      if (found === undefined) return undefined;
      const status = isHealthy(found) ? "healthy" : "unhealthy";
      return { inputs: parsed.data, state: { ...parsed.data, status } };
    },

    update({ signal }, _id, _old, news) {
      return waitUntilHealthy(parseInputs(news), signal);
    },
  };
}

function isHealthy({ status, health }: ContainerHealth): boolean {
  return status === "running" && (health === "healthy" || health === "none");
}

function isStopped({ status }: ContainerHealth): boolean {
  return status === "exited" || status === "created";
}

function describeHealth({ status, exitCode, health }: ContainerHealth): string {
  if (status !== "running") return `its status is ${status} (exit code ${exitCode})`;
  return health === "starting" ? "its health check has not passed yet" : `its health status is ${health}`;
}
