/**
 * The node's log: one line of JSON for each message, on standard output and, if asked for, in a file. A log that can't be
 * written loses lines, and never holds the node up.
 */
import { existsSync, mkdirSync, renameSync, write } from "node:fs";
import { dirname } from "node:path";
import { hidden, type NodeConfig, parseSize } from "@quorumkit/schema";
import pino from "pino";
import type { DestinationStream, Logger } from "pino";
import { LineFile } from "../common/line-file.ts";
import { version } from "./version.ts";

/** Paths of a log record that may hold a credential. */
const secretPaths = [
  "req.headers.authorization",
  'req.headers["x-api-key"]',
  "req.headers.cookie",
  "headers.authorization",
  'headers["x-api-key"]',
  "*.adminToken",
  "*.apiKeys",
  "*.secretAccessKey",
  "*.sessionToken",
  "*.passwordHash",
  "*.password",
  "*.recoveryKey",
];

/** Makes the log of a node. `destination` takes the place of standard output in tests. */
export function makeLogger(config: NodeConfig, destination?: DestinationStream): Logger {
  const { logLevel, logFile, logMaxSize, logBackupCount } = config.monitoring;
  const output = destination ?? patientOutput(1);
  const streams =
    logFile === undefined
      ? output
      : pino.multistream([
          { stream: output, level: "debug" },
          { stream: rotatingFile(logFile, { maximumSize: logMaxSize, backups: logBackupCount }), level: "debug" },
        ]);
  return pino(
    {
      level: logLevel,
      base: { node_id: config.node.id, system: config.system, version },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      redact: { paths: secretPaths, censor: hidden },
    },
    streams,
  );
}

/** What waits for a full disk, or for a reader that has stopped to read, at most; in characters. */
const mostWaiting = 1024 * 1024;
const retryMilliseconds = 100;

/**
 * Writes to an open file, pipe or terminal apart from the event loop. What can't be written now is tried again, and of what
 * comes meanwhile no more is kept than a limit.
 */
export function patientOutput(file: number): DestinationStream {
  let waiting = "";
  let current = Buffer.alloc(0);
  let busy = false;
  const next = (): void => {
    if (current.length === 0) {
      current = Buffer.from(waiting);
      waiting = "";
    }
    busy = current.length > 0;
    if (!busy) return;
    write(file, current, (error, written) => {
      if (error === null) {
        current = current.subarray(written);
        next();
      } else {
        setTimeout(next, retryMilliseconds).unref();
      }
    });
  };
  return {
    write(line) {
      if (waiting.length + line.length > mostWaiting) return;
      waiting += line;
      if (!busy) next();
    },
  };
}

/** How large and how many. */
interface RotationLimits {
  /** For example `10Mi`. */
  maximumSize: string;
  /** Files put aside that are kept; older ones are removed. */
  backups: number;
}

/**
 * Opens (or makes) a log file that is put aside when it has grown to its limit: `node.log`, `node.log.1`, … Lines are never
 * split between files. Those that the disk doesn't take are lost.
 * @throws when it can't be opened
 */
export function rotatingFile(path: string, { maximumSize, backups }: RotationLimits): DestinationStream {
  const limit = parseSize(maximumSize);
  mkdirSync(dirname(path), { recursive: true });
  let file = new LineFile(path, 0o640);
  const rotate = (): void => {
    // First, so that there always is an open file.
    const next = new LineFile(`${path}.next`, 0o640);
    file.close();
    file = next;
    for (let number = backups; number >= 1; number -= 1) {
      const from = number === 1 ? path : `${path}.${number - 1}`;
      if (existsSync(from)) renameSync(from, `${path}.${number}`);
    }
    renameSync(`${path}.next`, path);
  };
  return {
    write(line) {
      try {
        if (file.size > 0 && file.size + Buffer.byteLength(line) > limit) rotate();
      } catch {
        // Then it grows on.
      }
      try {
        file.append(line);
      } catch {
        // The same line goes to standard output.
      }
    },
  };
}
