/**
 * Detects a fallback from GPU to CPU. Ollama does not report its GPUs, only how much of each loaded model is in their memory,
 * so the node remembers which backends have used one.
 */
import { join } from "node:path";
import type { Logger } from "pino";
import * as z from "zod";
import { replaceFile, tryReadJson } from "../../../common/files.ts";
import type { AnnouncedBackend, ModelCopy } from "../types.ts";

/** Returns the fraction of a model that runs on the CPU; undefined if it is not loaded or its size is not reported. */
export function getCpuRatio({ loaded }: ModelCopy): number | undefined {
  return loaded === null || loaded.sizeBytes <= 0
    ? undefined
    : Math.max(0, 1 - loaded.sizeVramBytes / loaded.sizeBytes);
}

/** Returns the models that run wholly or partly on the CPU although their backend should use a GPU. */
export function listCpuFallbacks({ gpu, models }: Pick<AnnouncedBackend, "gpu" | "models">): ModelCopy[] {
  return gpu === true ? models.filter((copy) => (getCpuRatio(copy) ?? 0) > 0) : [];
}

/** Returns null if there is no fallback among the models that the caller may see. */
export function describeCpuFallback(
  backend: Pick<AnnouncedBackend, "gpu" | "models">,
  mayUse: (model: string) => boolean,
): string | null {
  const models = listCpuFallbacks(backend)
    .filter(({ name }) => mayUse(name))
    .map((copy) => `${copy.name} (${Math.max(1, Math.round(100 * (getCpuRatio(copy) ?? 0)))}% CPU)`);
  return models.length === 0 ? null : `it has fallen back from GPU to CPU for ${models.join(", ")}`;
}

/** The URLs of this node's backends that have used a GPU. A file keeps them, because a reboot is when GPUs get lost. */
export class GpuHistory {
  readonly #file: string;
  readonly #log: Pick<Logger, "warn">;
  readonly #urls = new Set<string>();
  #saved = Promise.resolve();

  constructor(dataDirectory: string, log: Pick<Logger, "warn">) {
    this.#file = join(dataDirectory, "gpu-backends.json");
    this.#log = log;
  }

  async load(): Promise<void> {
    const { data: urls = [] } = z.array(z.string()).safeParse(await tryReadJson(this.#file));
    for (const url of urls) this.#urls.add(url);
  }

  /**
   * Records the loaded models of a backend.
   * @returns whether it has ever used a GPU
   */
  observe(url: string, models: readonly ModelCopy[]): boolean {
    if (this.#urls.has(url)) return true;
    if (!models.some(({ loaded }) => (loaded?.sizeVramBytes ?? 0) > 0)) return false;
    this.#urls.add(url);
    this.#saved = this.#saved
      .then(() => replaceFile(this.#file, JSON.stringify([...this.#urls]), 0o600))
      .catch((error: unknown) => {
        this.#log.warn({ err: error }, "cannot record which model servers use a GPU");
      });
    return true;
  }

  /** Resolves when the file is up to date. */
  flush(): Promise<void> {
    return this.#saved;
  }
}
