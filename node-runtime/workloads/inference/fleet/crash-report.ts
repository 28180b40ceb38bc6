/** Reports the latest crash of a managed Ollama or its model runners. Ollama's responses often omit the cause. */
import type { EngineCrash } from "../../../process/engine-supervisor.ts";
import { redact } from "../proxy/backend-errors.ts";

const reportMilliseconds = 5 * 60_000;

/** Returns undefined if there was no recent crash. */
export function describeCrash(crash: EngineCrash | undefined): string | undefined {
  if (crash === undefined || Date.now() - crash.at.getTime() > reportMilliseconds) return undefined;
  return `it logged a crash at ${crash.at.toISOString()}: ${redact(crash.cause)}`;
}
