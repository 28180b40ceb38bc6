/** Runs real Ollama servers on 127.0.0.1 for tests. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import process from "node:process";
import { provideOllama } from "../toolchain.ts";

export interface OllamaOptions {
  /** Default: a free port. */
  port?: number;
  /** A persistent models directory. If omitted, the models are removed when the server stops. */
  modelsDirectory?: string;
  /** Additional variables, for example OLLAMA_MAX_LOADED_MODELS. */
  environment?: Readonly<Record<string, string>>;
}

export interface RunningOllama {
  /** `http://127.0.0.1:<port>`. */
  readonly url: string;
  readonly port: number;
  readonly pid: number;
  readonly modelsDirectory: string;
  /** Stops it gracefully, including its model processes. Idempotent, and safe after `kill`. */
  stop: () => Promise<void>;
  /** Kills it and its model processes, like a host crash. */
  kill: () => Promise<void>;
  /** Returns the number of model loads. */
  loads: () => number;
  /** Returns its last log lines. */
  log: () => string;
}

const stopMilliseconds = 10_000;
const startMilliseconds = 60_000;
const maxLogLines = 200;

/**
 * Starts Ollama and waits until it listens.
 * @throws Error with its output if it does not
 */
export async function startOllama(options: OllamaOptions = {}): Promise<RunningOllama> {
  const program = await provideOllama();
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-ollama-"));
  const modelsDirectory = options.modelsDirectory ?? join(directory, "models");
  await mkdir(modelsDirectory, { recursive: true });
  const child = spawn(program, ["serve"], {
    // Its own process group allows killing its model processes with it.
    detached: true,
    stdio: ["ignore", "ignore", "pipe"],
    env: {
      PATH: process.env["PATH"] ?? "",
      HOME: directory,
      // Tests run many servers on few cores.
      OLLAMA_NUM_PARALLEL: "2",
      // Otherwise it contacts ollama.com when it starts.
      OLLAMA_NO_CLOUD: "1",
      ...options.environment,
      OLLAMA_HOST: `127.0.0.1:${options.port ?? 0}`,
      OLLAMA_MODELS: modelsDirectory,
    },
  });
  const closed = once(child, "close");
  const exited = once(child, "exit");
  const lines: string[] = [];
  let loads = 0;
  const listening = Promise.withResolvers<number>();
  createInterface({ input: child.stderr }).on("line", (line) => {
    lines.push(line);
    if (/msg="starting (?:runner|llama-server)".* --model /.test(line)) loads += 1;
    if (lines.length > maxLogLines) lines.shift();
    const port = /Listening on 127\.0\.0\.1:(\d+)/.exec(line)?.[1];
    if (port !== undefined) listening.resolve(Number(port));
  });
  const end = async (signal: "SIGTERM" | "SIGKILL"): Promise<void> => {
    if (child.pid === undefined) return;
    const timer = setTimeout(() => child.kill("SIGKILL"), stopMilliseconds);
    if (child.exitCode === null && child.signalCode === null) child.kill(signal);
    await exited;
    clearTimeout(timer);
    killGroup(child.pid);
    await closed;
    await rm(directory, { recursive: true, force: true });
  };
  const text = (): string => lines.join("\n");
  void closed.then(() => {
    listening.reject(new Error(`${program} serve ended before it listened:\n${text()}`));
  });
  const timer = setTimeout(() => {
    listening.reject(new Error(`${program} serve did not listen in time:\n${text()}`));
  }, startMilliseconds);
  let port: number;
  try {
    port = await listening.promise;
  } catch (error) {
    await end("SIGKILL");
    throw error;
  } finally {
    clearTimeout(timer);
  }
  return {
    url: `http://127.0.0.1:${port}`,
    port,
    pid: child.pid ?? 0,
    modelsDirectory,
    stop: () => end("SIGTERM"),
    kill: () => end("SIGKILL"),
    loads: () => loads,
    log: text,
  };
}

/**
 * Copies the models of one Ollama to another. Recreating them would give different builds, because a manifest contains its
 * directory.
 */
export async function copyModels(from: RunningOllama, to: RunningOllama): Promise<void> {
  await cp(from.modelsDirectory, to.modelsDirectory, { recursive: true });
}

function killGroup(group: number): void {
  try {
    process.kill(-group, "SIGKILL");
  } catch {
    // The group is already empty.
  }
}
