/** Runs llama.cpp's server with the tiny model on 127.0.0.1, as a real OpenAI-compatible backend. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { provideLlamaServer } from "../toolchain.ts";
import { tinyModelFile } from "./tiny-model.ts";

export interface LlamaServerOptions {
  /** The name under which it lists the model. */
  model: string;
  apiKey: string;
  /** Default: a free port. */
  port?: number;
}

export interface RunningLlamaServer {
  /** `http://127.0.0.1:<port>`. */
  readonly url: string;
  readonly port: number;
  /** Idempotent. */
  kill: () => Promise<void>;
}

/**
 * Starts the server and waits until it has loaded the model.
 * @throws Error with its output if it exits before that
 */
export async function startLlamaServer({ model, apiKey, port = 0 }: LlamaServerOptions): Promise<RunningLlamaServer> {
  const program = await provideLlamaServer();
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-llama-"));
  const file = join(directory, "tiny.gguf");
  await writeFile(file, tinyModelFile());
  const args = [
    "--model",
    file,
    "--alias",
    model,
    "--api-key",
    apiKey,
    "--host",
    "127.0.0.1",
    "--port",
    String(port),
    "--threads",
    "1",
    "--embeddings",
    "--pooling",
    "mean",
    // The server fails on the invalid UTF-8 that the model's random weights would produce.
    "--grammar",
    "root ::= [a-z]{20}",
  ];
  const env = { PATH: process.env["PATH"] ?? "", HOME: directory };
  const child = spawn(program, args, { stdio: ["ignore", "ignore", "pipe"], env });
  const closed = once(child, "close").then(() => rm(directory, { recursive: true, force: true }));
  const listening = Promise.withResolvers<string>();
  let log = "";
  createInterface({ input: child.stderr }).on("line", (line) => {
    log = `${log}${line}\n`.slice(-10_000);
    const url = /server is listening on (http:\S+)/.exec(line)?.[1];
    if (url !== undefined) listening.resolve(url);
  });
  void closed.then(() => {
    listening.reject(new Error(`${program} exited before it listened:\n${log}`));
  });
  const url = await listening.promise;
  const kill = async (): Promise<void> => {
    child.kill("SIGKILL");
    await closed;
  };
  return { url, port: Number(new URL(url).port), kill };
}
