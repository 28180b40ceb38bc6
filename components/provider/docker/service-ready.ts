/** `quorumkit:docker:ServiceReady`: waits until a container is healthy, and detects when it no longer is. */
import { parseDuration } from "@quorumkit/schema";
import * as z from "zod";
import { serviceReadyInputs } from "../../resources/host/inputs/docker.ts";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import {
  containerHealth,
  containerLogs,
  createContainerRemovedError,
  startContainer,
  type ContainerHealth,
} from "./docker-cli.ts";
import { createReadinessHandler, waitNote } from "./readiness.ts";

type Inputs = z.output<typeof serviceReadyInputs>;

/** Tests replace these operations. */
export const containers = { health: containerHealth, start: startContainer, logs: containerLogs };

export function serviceReady({ health, start, logs }: typeof containers): Handler {
  const waitUntilHealthy = async ({ signal }: Context, inputs: Inputs): Promise<Properties> => {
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
      ...(seen.output === "" ? [] : [`Health check output: ${seen.output}`]),
      `Last log lines:\n${await logs(inputs, 20)}`,
    ];
    throw new Error(lines.join("\n"));
  };

  return createReadinessHandler(serviceReadyInputs, {
    isCompared: (name) => name !== "startTimeout",
    update: waitUntilHealthy,

    async listProblems(_context, inputs) {
      const found = await health(inputs);
      if (found !== undefined && isHealthy(found)) return [];
      const reason = found === undefined ? "it does not exist" : describeHealth(found);
      return [`the container is not healthy (${reason}): ${waitNote}`];
    },

    async readStatus(inputs) {
      const found = await health(inputs);
      return found && (isHealthy(found) ? "healthy" : "unhealthy");
    },
  });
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
