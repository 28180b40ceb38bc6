/** Locates the Ollama binary and parses its log output. */
import type { Logger } from "pino";
import { longestLine } from "../../../process/child-process.ts";
import { type Environment, locateProgram } from "../../../common/programs.ts";

/** The node can't run its model server; the message names the option and the fix. */
class ModelServerError extends Error {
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
