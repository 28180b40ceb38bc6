/** One process of the model server: its program, its environment, what it writes, and the processes of its models. */
import { readdir, readFile } from "node:fs/promises";
import type { Logger } from "pino";
import { type ChildProcess, longestLine, startProcess } from "../../../process/child-process.ts";
import { identify, type ProcessIdentity, signalAndWait } from "../../../process/process-identity.ts";
import { type Environment, locateProgram } from "../../../common/programs.ts";

/** The node can't run its model server; the message names the option and the fix. */
export class ModelServerError extends Error {
  override readonly name = "ModelServerError";
}

const howToGet =
  "Install Ollama (https://ollama.com/download), and name it in inference.model_server.binary or QUORUMKIT_OLLAMA or put it on the PATH; or set inference.model_server.managed: false and name the model servers that are there in inference.backends";

/**
 * The program that `inference.model_server.binary` names, else QUORUMKIT_OLLAMA, else `ollama` on the PATH.
 * @param configured null where the config names none
 * @throws ModelServerError where there is none
 */
export function locateOllama(configured: string | null, environment: Environment): Promise<string> {
  return locateProgram("ollama", {
    ...{ configured: configured ?? undefined, option: "inference.model_server.binary" },
    ...{ variable: "QUORUMKIT_OLLAMA", environment },
    refuse: (problem) => new ModelServerError(`${problem}. ${howToGet}`),
  });
}

/** How a server is started. */
export interface ServerPlan {
  binary: string;
  port: number;
  /** OLLAMA_MODELS. */
  modelsDirectory: string;
  /** HOME of the server: its key. */
  homeDirectory: string;
  /** OLLAMA_KEEP_ALIVE, in milliseconds. */
  keepAlive: number;
  /** Further variables, of the config. */
  variables: Readonly<Record<string, string>>;
}

/**
 * Starts a process in a group of its own, so that what it starts for models can be found.
 * @throws Error where it can't be started
 */
export function spawnServer(plan: ServerPlan, log: Logger, environment: Environment): Promise<ChildProcess> {
  return startProcess([plan.binary, "serve"], {
    cwd: plan.homeDirectory,
    detached: true,
    env: serverEnvironment(plan, environment),
    take: (line) => takeLine(line, log),
    // Its models don't end with it, and hold its output open.
    afterExit: (pid) => killModels(pid, plan.binary),
  });
}

/** What it gets of the node's environment; nothing else, for there are secrets in it. */
const inherited = ["PATH", "LD_LIBRARY_PATH", "TZ"] as const;

/** The whole environment of the server. What the node itself decides goes before the config's variables. */
function serverEnvironment(
  { port, modelsDirectory, homeDirectory, keepAlive, variables }: ServerPlan,
  own: Environment,
): Record<string, string> {
  const taken = inherited.flatMap((name) => (own[name] === undefined ? [] : [[name, own[name]] as const]));
  return {
    ...Object.fromEntries(taken),
    OLLAMA_KEEP_ALIVE: `${keepAlive}ms`,
    ...variables,
    HOME: homeDirectory,
    OLLAMA_HOST: `127.0.0.1:${port}`,
    OLLAMA_MODELS: modelsDirectory,
  };
}

const levels = { DEBUG: "debug", INFO: "debug", WARN: "warn", ERROR: "error" } as const;

/**
 * Takes a line into the node's log. Ollama's own records are `time=… level=INFO source=… msg="…"`; requests and what
 * llama.cpp says come in other forms. What it says of itself at each start, and of each load, is for whoever looks closer.
 * @returns what says something about an end
 */
export function takeLine(line: string, log: Logger): string | undefined {
  const text = line.slice(0, longestLine);
  const name = /\blevel=(DEBUG|INFO|WARN|ERROR)\b/.exec(text)?.[1] as keyof typeof levels | undefined;
  const [, quoted, bare = ""] = /\bmsg=(?:"((?:[^"\\]|\\.)*)"|(\S+))/.exec(text) ?? [];
  const level = name !== undefined ? levels[name] : /^(?:Error|panic|fatal error): /.test(text) ? "error" : "debug";
  log[level]({ model_server: text }, `model server: ${name === undefined ? text : (quoted ?? bare)}`);
  return level === "debug" ? undefined : text;
}

/** Ends the processes of models whose server is gone: they are in its group, which has its number. */
export async function killModels(group: number, binary: string): Promise<void> {
  for (const model of await modelsOf(group, binary)) await signalAndWait(model, "SIGKILL", 5_000);
}

/** Where there is no /proc they can't be told. */
async function modelsOf(group: number, binary: string): Promise<ProcessIdentity[]> {
  const names = await readdir("/proc").catch(() => []);
  const found = await Promise.all(
    names
      .filter((name) => /^\d+$/.test(name) && Number(name) !== group)
      .map(async (name) => {
        const stat = await readFile(`/proc/${name}/stat`, "utf8").catch(() => "");
        // After the name in parentheses: state, parent, group.
        if (Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[2]) !== group) return undefined;
        const identity = await identify(Number(name));
        return identity?.command[0] === binary && identity.command.includes("runner") ? identity : undefined;
      }),
  );
  return found.filter((identity) => identity !== undefined);
}
