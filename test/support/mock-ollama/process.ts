/** Starts a mock model server as a separate process, and wraps its control API. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { MockBehaviour } from "./behaviour.ts";
import type { Counts } from "./recorder.ts";

export interface MockProcess {
  process: ChildProcess;
  url: string;
  port: number;
  set: (changes: Partial<MockBehaviour>) => Promise<void>;
  refuse: () => Promise<void>;
  accept: () => Promise<void>;
  release: () => Promise<void>;
  counts: () => Promise<Counts>;
  /** @param signal Default: SIGKILL */
  kill: (signal?: NodeJS.Signals) => Promise<void>;
}

/** @param prefix a wrapper command, for example `["taskset", "-c", "0"]` */
export async function startMockProcess(
  behaviour: Partial<MockBehaviour> = {},
  prefix: readonly string[] = [],
): Promise<MockProcess> {
  const main = fileURLToPath(new URL("main.ts", import.meta.url));
  const [command, ...args] = [...prefix, process.execPath, main, "--behaviour", JSON.stringify(behaviour)];
  const child = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "close");
  const earlyExit = ended.then(([code]) => {
    throw new Error(`the mock model server ended with ${String(code)} before it listened`);
  });
  earlyExit.catch(() => undefined);
  const [line] = (await Promise.race([once(createInterface(child.stdout), "line"), earlyExit])) as [string];
  const { url, controlUrl } = JSON.parse(line) as { url: string; controlUrl: string };
  const call = async (method: string, path: string, body?: unknown): Promise<unknown> => {
    const response = await fetch(`${controlUrl}${path}`, {
      method,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse(text);
  };
  const post = async (path: string, body?: unknown): Promise<void> => {
    await call("POST", path, body);
  };
  return {
    process: child,
    url,
    port: Number(new URL(url).port),
    set: (changes) => post("/set", changes),
    refuse: () => post("/refuse"),
    accept: () => post("/accept"),
    release: () => post("/release"),
    counts: async () => (await call("GET", "/counts")) as Counts,
    kill: async (signal = "SIGKILL") => {
      child.kill(signal);
      await ended;
    },
  };
}
