/** Starts phases in order and stops them in reverse order, each with a timeout. */
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";

/** One step of startup and shutdown. */
export interface StartPhase {
  name: string;
  /** Infinity if the start waits for others. */
  startLimitMilliseconds: number;
  stopLimitMilliseconds: number;
  /** A failed start must clean up after itself; `stop` is not called for it. */
  start: () => Promise<void> | void;
  stop: () => Promise<void> | void;
}

interface PhaseListener {
  starting: (phase: string) => void;
  started: (phase: string, milliseconds: number) => void;
  stopped: (phase: string, milliseconds: number) => void;
  /** Shutdown continues with the next phase. */
  stopFailed: (phase: string, error: unknown) => void;
}

/** A phase failed to start. The earlier phases have been stopped. */
export class StartError extends Error {
  override readonly name = "StartError";
  readonly phase: string;
  /** The stable error code, if any: `etcd-port-in-use`, `foreign-data`. */
  readonly code: string | undefined;

  constructor(phase: string, cause: unknown) {
    const code = getErrorCode(cause);
    const reason = getErrorMessage(cause);
    super(`start failed in phase ${phase}: ${code === undefined ? "" : `${code}: `}${reason}`, { cause });
    this.phase = phase;
    this.code = code;
  }
}

/** Returns only this project's hyphenated codes. System codes such as EACCES are less informative than the message. */
function getErrorCode(cause: unknown): string | undefined {
  const code: unknown = cause instanceof Error && "code" in cause ? cause.code : undefined;
  return typeof code === "string" && /^[a-z]+(?:-[a-z]+)+$/.test(code) ? code : undefined;
}

/**
 * Starts the phases.
 * @returns a function that stops the started phases in reverse order
 * @throws StartError
 */
export async function startPhases(
  phases: readonly StartPhase[],
  listener: PhaseListener,
): Promise<() => Promise<void>> {
  const started: StartPhase[] = [];
  const stopAll = async (): Promise<void> => {
    for (let phase = started.pop(); phase !== undefined; phase = started.pop()) await stopPhase(phase, listener);
  };
  for (const phase of phases) {
    const begin = performance.now();
    listener.starting(phase.name);
    const starting = Promise.resolve(phase.start());
    try {
      await withTimeout(starting, phase.startLimitMilliseconds);
    } catch (error) {
      // A start that timed out may still complete. If it does, stop the phase.
      if (error instanceof TimeLimitError) starting.then(() => stopPhase(phase, listener)).catch(() => undefined);
      await stopAll();
      throw new StartError(phase.name, error);
    }
    started.push(phase);
    listener.started(phase.name, performance.now() - begin);
  }
  return stopAll;
}

async function stopPhase(phase: StartPhase, listener: PhaseListener): Promise<void> {
  const begin = performance.now();
  try {
    await withTimeout(Promise.resolve(phase.stop()), phase.stopLimitMilliseconds);
    listener.stopped(phase.name, performance.now() - begin);
  } catch (error) {
    listener.stopFailed(phase.name, error);
  }
}

export class TimeLimitError extends Error {
  override readonly name = "TimeLimitError";

  constructor(milliseconds: number) {
    super(`took longer than ${milliseconds} ms`);
  }
}

/**
 * Waits for `work` up to the limit. The work is not cancelled.
 * @throws TimeLimitError
 */
export async function withTimeout<Result>(work: Promise<Result>, limitMilliseconds: number): Promise<Result> {
  if (limitMilliseconds === Number.POSITIVE_INFINITY) return work;
  const { promise, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    reject(new TimeLimitError(limitMilliseconds));
  }, limitMilliseconds);
  try {
    return await Promise.race([work, promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Cleanup functions that run in reverse order of registration. */
export class CleanupStack {
  readonly #work: (() => Promise<void> | void)[] = [];

  add(work: () => Promise<void> | void): void {
    this.#work.push(work);
  }

  async closeAll(): Promise<void> {
    for (let work = this.#work.pop(); work !== undefined; work = this.#work.pop()) await work();
  }
}
