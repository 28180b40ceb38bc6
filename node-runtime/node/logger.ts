/**
 * The node's logger: JSON lines on stdout and optionally in a file. If the log is not writable, lines are dropped instead of
 * blocking the node.
 */
import { existsSync, mkdirSync, renameSync, write } from "node:fs";
import { dirname } from "node:path";
import { hidden, type NodeConfig, parseSize } from "@quorumkit/schema";
import pino from "pino";
import type { DestinationStream, Logger } from "pino";
import { LineFile } from "../common/line-file.ts";
import { activeSpan } from "../common/spans.ts";
import { version } from "./version.ts";

/** Log record paths that may contain a credential. */
const secretPaths = [
  "req.headers.authorization",
  'req.headers["x-api-key"]',
  'req.headers["api-key"]',
  "req.headers.cookie",
  "headers.authorization",
  'headers["x-api-key"]',
  'headers["api-key"]',
  "*.adminToken",
  "*.apiKeys",
  "*.secretAccessKey",
  "*.sessionToken",
  "*.passwordHash",
  "*.password",
  "*.recoveryKey",
];

/** Creates a node's logger. `destination` replaces stdout in tests. */
export function createLogger(config: NodeConfig, destination?: DestinationStream): Logger {
  const { logLevel, logFile, logMaxSize, logBackupCount } = config.monitoring;
  const output = destination ?? nonBlockingOutput(1);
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
      ...(config.monitoring.tracing.enabled ? { mixin: traceFields } : {}),
    },
    streams,
  );
}

/** The field names are OpenTelemetry's. The flags are `01` if the trace is exported. */
function traceFields(): object {
  const span = activeSpan();
  if (span === undefined) return {};
  return { trace_id: span.traceId, span_id: span.spanId, trace_flags: span.sampled ? "01" : "00" };
}

/** Limits the buffer while the disk is full or the reader is stalled. */
const maxBufferedChars = 1024 * 1024;
const retryMilliseconds = 100;

/**
 * Writes to an open file, pipe or terminal without blocking the event loop. Failed writes are retried, and new lines are
 * buffered up to a limit.
 */
export function nonBlockingOutput(file: number): DestinationStream {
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
      if (waiting.length + line.length > maxBufferedChars) return;
      waiting += line;
      if (!busy) next();
    },
  };
}

interface RotationLimits {
  /** For example `10Mi`. */
  maximumSize: string;
  /** Number of rotated files to keep. */
  backups: number;
}

/**
 * Opens or creates a log file with size-based rotation: `node.log`, `node.log.1`, … Lines are never split across files, and
 * lines that cannot be written are dropped.
 * @throws if the file cannot be opened
 */
export function rotatingFile(path: string, { maximumSize, backups }: RotationLimits): DestinationStream {
  const limit = parseSize(maximumSize);
  mkdirSync(dirname(path), { recursive: true });
  let file = new LineFile(path, 0o640);
  const rotate = (): void => {
    // Open the new file first, so that one file is always open.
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
        // If rotation fails, the file keeps growing.
      }
      try {
        file.append(line);
      } catch {
        // The line is also written to stdout.
      }
    },
  };
}
