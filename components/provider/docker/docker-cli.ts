/** Uses the Docker CLI for operations that @pulumi/docker lacks: reloads, logs and starting a stopped container. */
import { execFile } from "node:child_process";

export interface ContainerRef {
  dockerHost: string;
  container: string;
}

/** Returns the formatted output of `docker inspect`, or undefined if the container does not exist. */
export async function inspectContainer(
  { dockerHost, container }: ContainerRef,
  format: string,
): Promise<string | undefined> {
  const args = ["inspect", "--type", "container", "--format", format, container];
  const { code, stdout, stderr } = await runDocker(dockerHost, args);
  if (code === 0) return stdout.trim();
  if (/no such (?:container|object)/i.test(stderr)) return undefined;
  throw new Error(`docker inspect ${container} on ${dockerHost}: ${stderr.trim()}`);
}

/** Returns undefined if the container does not exist. */
export async function containerState(ref: ContainerRef): Promise<"running" | "stopped" | undefined> {
  const state = await inspectContainer(ref, "{{.State.Running}} {{.State.Restarting}}");
  if (state === undefined) return undefined;
  if (!/^(?:true|false) (?:true|false)$/.test(state)) {
    throw new Error(`docker inspect ${ref.container} on ${ref.dockerHost} gave unexpected output: ${state}`);
  }
  return state === "true false" ? "running" : "stopped";
}

export interface ContainerHealth {
  /** As Docker names it: `running`, `restarting`, `exited`, … */
  status: string;
  exitCode: number;
  /** The health check status: `healthy`, `starting`, `unhealthy`, or `none` if there is no check. */
  health: string;
  /** The output of the last health check. */
  output: string;
}

/** Returns undefined if the container does not exist. */
export async function containerHealth(ref: ContainerRef): Promise<ContainerHealth | undefined> {
  const state = await inspectContainer(ref, "{{json .State}}");
  return state === undefined ? undefined : parseHealth(state);
}

export function parseHealth(text: string): ContainerHealth {
  const state = JSON.parse(text) as {
    Status: string;
    ExitCode: number;
    Health?: { Status: string; Log?: { Output: string }[] | null } | null;
  };
  const output = state.Health?.Log?.at(-1)?.Output.trim() ?? "";
  return { status: state.Status, exitCode: state.ExitCode, health: state.Health?.Status ?? "none", output };
}

export function createContainerRemovedError({ dockerHost, container }: ContainerRef): Error {
  return new Error(
    `container ${container} does not exist on ${dockerHost}: it was removed outside Pulumi\nFix: pulumi up --refresh`,
  );
}

/**
 * Sends SIGHUP to PID 1 from inside the container. Docker treats a container that received any signal from `docker kill` as
 * manually stopped, and `unless-stopped` would never restart it.
 */
export async function reloadContainer(ref: ContainerRef): Promise<void> {
  await runDockerOrThrow(ref, ["exec", ref.container, "sh", "-c", "kill -HUP 1"]);
}

export async function startContainer(ref: ContainerRef): Promise<void> {
  await runDockerOrThrow(ref, ["start", ref.container]);
}

export async function restartContainer(ref: ContainerRef): Promise<void> {
  await runDockerOrThrow(ref, ["restart", ref.container]);
}

export async function containerLogs(ref: ContainerRef, lines: number): Promise<string> {
  const { stdout, stderr } = await runDocker(ref.dockerHost, ["logs", "--tail", String(lines), ref.container]);
  return [stdout, stderr]
    .filter((text) => text !== "")
    .join("\n")
    .trim();
}

async function runDockerOrThrow(ref: ContainerRef, args: string[]): Promise<void> {
  const { code, stderr } = await runDocker(ref.dockerHost, args);
  if (code !== 0) throw new Error(`docker ${args.join(" ")} on ${ref.dockerHost}: ${stderr.trim()}`);
}

interface DockerResult {
  code: number;
  stdout: string;
  stderr: string;
}

/**
 * Returns the endpoint (in DOCKER_HOST format) that this user's docker command uses, by default or with `context`, without
 * contacting it. Returns undefined if the context or the docker command does not exist.
 */
export async function dockerEndpoint(context?: string): Promise<string | undefined> {
  const format = ["--format", "{{.Endpoints.docker.Host}}"];
  const args = ["context", "inspect", ...format, ...(context === undefined ? [] : [context])];
  const result = await runDocker(undefined, args).catch(() => undefined);
  return result?.code === 0 ? result.stdout.trim() : undefined;
}

/**
 * Runs a docker command to completion, regardless of its exit code. Without a host it uses the user's default. Throws if the
 * docker command is not installed.
 */
export function runDocker(
  dockerHost: string | undefined,
  args: readonly string[],
  timeout = 60_000,
): Promise<DockerResult> {
  return new Promise((resolve, reject) => {
    execFile(
      "docker",
      [...(dockerHost === undefined ? [] : ["--host", dockerHost]), ...args],
      { timeout, maxBuffer: 64 * 1024 * 1024 },
      (error, stdout, stderr) => {
        if (error === null) resolve({ code: 0, stdout, stderr });
        else if (typeof error.code === "number") resolve({ code: error.code, stdout, stderr });
        else if ((error.code as string | undefined) === "ENOENT") {
          reject(
            new Error("the docker command was not found; install the Docker CLI (Debian: apt-get install docker.io)"),
          );
        } else if (error.killed === true) {
          reject(
            new Error(`docker ${args.join(" ")} on ${dockerHost ?? "this host"} timed out after ${timeout / 1000} s`),
          );
        } else reject(new Error(`docker ${args.join(" ")}: ${error.message}`));
      },
    );
  });
}
