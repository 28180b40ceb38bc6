import { spawn } from "node:child_process";
import { constants } from "node:os";
import process from "node:process";

/**
 * @typedef {{ cwd?: string, env?: NodeJS.ProcessEnv, timeout?: number, onLine?: (line: string, stream: "stdout" | "stderr") => void }} CaptureOptions
 * @typedef {{ code: number, stdout: string, stderr: string }} Captured
 */

/**
 * Runs a command and returns its output. Never throws: if the command cannot start, is killed by a signal or exceeds the
 * timeout (in ms), the code is non-zero and `stderr` has the reason.
 * @param {string} command
 * @param {string[]} args
 * @param {CaptureOptions} [options]
 * @returns {Promise<Captured>}
 */
export function capture(command, args, options = {}) {
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd: options.cwd,
      env: options.env ?? process.env,
      stdio: ["ignore", "pipe", "pipe"],
    });
    // spawn's own timeout would keep this process alive if the command cannot start.
    const timer = options.timeout ? setTimeout(() => child.kill(), options.timeout) : undefined;
    const output = { stdout: "", stderr: "" };
    for (const stream of /** @type {const} */ (["stdout", "stderr"])) {
      let rest = "";
      child[stream].setEncoding("utf8").on("data", (chunk) => {
        output[stream] += chunk;
        const lines = (rest + chunk).split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) options.onLine?.(line, stream);
      });
    }
    child.on("error", (error) => {
      clearTimeout(timer);
      resolve({ code: 127, ...output, stderr: error.message });
    });
    child.on("exit", (_code, signal) => {
      clearTimeout(timer);
      if (!signal) return;
      // Its children may survive it and keep the pipes open.
      child.stdout.destroy();
      child.stderr.destroy();
    });
    child.on("close", (code, signal) => {
      if (child.killed) output.stderr += `${command} did not finish within ${(options.timeout ?? 0) / 1000} s\n`;
      else if (signal) output.stderr += `${command} was terminated by ${signal}\n`;
      resolve({ code: code ?? 1, ...output });
    });
  });
}

/**
 * Runs a command in the foreground, forwards signals to it, and returns its exit code.
 * @param {string} command
 * @param {string[]} args
 * @param {{ cwd?: string, env?: NodeJS.ProcessEnv, stdout?: "inherit" | 2 }} [options] `stdout: 2` sends it to stderr
 * @returns {Promise<number>}
 */
export function runInForeground(command, args, options = {}) {
  // On a second SIGINT, Pulumi exits without cleaning up. A terminal sends Ctrl-C to the child directly, so it is not forwarded.
  // Without a terminal, the signal may go to this process or to its group, so the child gets its own group.
  const onTerminal = process.stdin.isTTY || process.stdout.isTTY || process.stderr.isTTY;
  let interruptedAt = 0;
  const forwardSignal = (/** @type {NodeJS.Signals} */ signal) => {
    if (signal === "SIGINT") {
      // npm forwards a signal that this process has also received through the group.
      if (onTerminal || Date.now() - interruptedAt < 500) return;
      interruptedAt = Date.now();
    }
    child.kill(signal);
  };
  const signals = /** @type {const} */ (["SIGINT", "SIGTERM", "SIGHUP"]);
  // Registered before the spawn, so that a signal can never kill this process and orphan the child.
  for (const signal of signals) process.on(signal, forwardSignal);
  const child = spawn(command, args, {
    cwd: options.cwd,
    env: options.env ?? process.env,
    detached: !onTerminal && process.platform !== "win32",
    stdio: ["inherit", options.stdout ?? "inherit", "inherit"],
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code, signal) => {
      for (const name of signals) process.off(name, forwardSignal);
      resolve(code ?? 128 + (signal ? constants.signals[signal] : 0));
    });
  });
}
