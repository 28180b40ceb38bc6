/** Runs a real node in a child process and captures its output. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";

const sourceProgram = fileURLToPath(new URL("../../bin/quorumkit-node.ts", import.meta.url));

export interface NodeProcess {
  /** Returns everything written to stdout and stderr. */
  output: () => string;
  /** Resolves when its log has a record with this message. */
  logged: (message: string) => Promise<void>;
  kill: (signal: "SIGHUP" | "SIGTERM") => void;
  /**
   * Stops the node.
   * @returns the exit code
   */
  stop: () => Promise<number | null>;
}

/**
 * Starts a node, which is stopped when the test ends. Resolves when the node is ready.
 * @param options.program system tests pass the bundle; unit tests run the source and need no build
 */
export async function startNodeProcess(
  test: Pick<TestContext, "after">,
  configFile: string,
  environment: Readonly<Record<string, string>>,
  { args = [], program = sourceProgram }: { args?: readonly string[]; program?: string } = {},
): Promise<NodeProcess> {
  const child = spawn(process.execPath, [program, "start", "--config", configFile, ...args], {
    env: { PATH: process.env["PATH"] ?? "", ...environment },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let text = "";
  let waiting: { message: string; resolve: () => void; reject: (error: Error) => void }[] = [];
  const check = (): void => {
    waiting = waiting.filter(({ message, resolve }) => {
      const found = text.includes(`"msg":${JSON.stringify(message)}`);
      if (found) resolve();
      return !found;
    });
  };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8");
    stream.on("data", (chunk: string) => {
      text += chunk;
      check();
    });
  }
  const ended = once(child, "close").then(() => {
    for (const { message, reject } of waiting) reject(new Error(`ended before it said ${message}:\n${text}`));
    return child.exitCode;
  });
  const node: NodeProcess = {
    output: () => text,
    logged: (message) =>
      new Promise((resolve, reject) => {
        waiting.push({ message, resolve, reject });
        check();
      }),
    kill: (signal) => {
      child.kill(signal);
    },
    stop: () => {
      child.kill("SIGTERM");
      return ended;
    },
  };
  test.after(() => node.stop());
  await node.logged("ready");
  return node;
}
