/** Queries a model server for its health and its models. */
import * as z from "zod";
import { isMap } from "@quorumkit/schema";
import { describeConnectionError, readLimited } from "../../../common/http-client-helpers.ts";
import { modelKey, withTag } from "../model-name.ts";
import { type BackendClient, pingPaths } from "../proxy/backend-client.ts";
import type { AnnouncedBackend, ModelCopy } from "../types.ts";

/** A model server's responses are small. A larger one comes from some other service. */
const maxResponseBytes = 16 * 1024 * 1024;

/** Ollama 0.40 does not respond to /api/ps while it loads a model, which can take minutes. */
const processesTimeoutMilliseconds = 2_000;

/**
 * Sends a GET to the backend at `url`, or a POST of `json`.
 * @throws unless the response has status 200 and a JSON body
 */
export type FetchJson = (url: string, path: string, signal: AbortSignal, json?: object) => Promise<unknown>;

type Server = Pick<AnnouncedBackend, "url" | "api">;

interface BackendStatus {
  version: string | null;
  /** Sorted by name. */
  models: ModelCopy[];
}

/** The server responded, but not as its API prescribes. */
class UnexpectedResponseError extends Error {
  override readonly name = "UnexpectedResponseError";
  /** Undefined if the body is at fault. */
  readonly status: number | undefined;

  constructor(message: string, status?: number) {
    super(message);
    this.status = status;
  }
}

const versionResponse = z.object({ version: z.string() });
const tagsResponse = z.object({
  models: z
    .array(
      z.looseObject({
        name: z.string().min(1),
        digest: z.string().default(""),
        size: z.number().default(0),
        modified_at: z.string().default(""),
        details: z.record(z.string(), z.unknown()).nullish(),
      }),
    )
    .nullable(),
});
const processesResponse = z.object({
  models: z
    .array(
      z.looseObject({
        name: z.string(),
        size: z.number().default(0),
        size_vram: z.number().default(0),
        expires_at: z.string().default(""),
      }),
    )
    .nullable(),
});

const modelsResponse = z.object({ data: z.array(z.looseObject({ id: z.string().min(1) })) });

const knownFields = new Set(["name", "model", "digest", "size", "details", "modified_at", "size_vram", "expires_at"]);

function getExtraFields(entry: Record<string, unknown>): Pick<ModelCopy, "extra"> {
  const extra = Object.entries(entry).filter(([name]) => !knownFields.has(name));
  return extra.length === 0 ? {} : { extra: Object.fromEntries(extra) };
}

/**
 * Fetches the version, the models and which of them are loaded. If only the last query times out, those of the known `models`
 * that were loaded still count as loaded.
 * @throws UnexpectedResponseError, or the error of `fetchJson`
 */
export async function fetchBackendStatus(
  fetchJson: FetchJson,
  { url, api, models }: Server & Pick<AnnouncedBackend, "models">,
  signal: AbortSignal,
): Promise<BackendStatus> {
  if (api === "openai") return { version: null, models: parseOpenAiModels(await fetchJson(url, "/v1/models", signal)) };
  try {
    return await fetchOllamaStatus(fetchJson, url, models, signal);
  } catch (error) {
    if (error instanceof UnexpectedResponseError && error.status === 404)
      await rejectOpenAiServer(fetchJson, url, signal);
    throw error;
  }
}

function parseOpenAiModels(body: unknown): ModelCopy[] {
  const { data: response } = modelsResponse.safeParse(body);
  if (response === undefined) throw new UnexpectedResponseError("the response to /v1/models is not in OpenAI's format");
  const unknown = { digest: "", sizeBytes: 0, modifiedAt: "1970-01-01T00:00:00Z", details: {}, loaded: null };
  const entries = new Map(response.data.map((entry) => [entry.id, entry]));
  return [...entries.keys()].sort().map((name) => {
    const { meta, ...entry } = entries.get(name) ?? { id: name };
    const extra = { ...pickNumbers(entry), ...(isMap(meta) && { meta: pickNumbers(meta) }) };
    return { name, ...unknown, ...(Object.keys(extra).length > 0 && { extra }) };
  });
}

/**
 * Keeps sizes such as `max_model_len`. Other values can be file paths, or differ in every response as `created` does, which
 * would change the announcement with every poll.
 */
function pickNumbers(entry: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(entry).filter(([name, value]) => typeof value === "number" && name !== "created"),
  );
}

/** @throws UnexpectedResponseError with advice if a server without Ollama's routes has OpenAI's */
async function rejectOpenAiServer(fetchJson: FetchJson, url: string, signal: AbortSignal): Promise<void> {
  const hasVersion = /\/v1\/*$/.test(url);
  const body = await fetchJson(url, hasVersion ? "/models" : "/v1/models", signal).catch(() => undefined);
  if (!modelsResponse.safeParse(body).success) return;
  const alternative = hasVersion ? ", or remove /v1 from its URL if it is an Ollama" : "";
  throw new UnexpectedResponseError(`it serves OpenAI's API, but not Ollama's; set api: openai${alternative}`);
}

/**
 * Checks the key of an OpenAI-compatible server, because some (llama.cpp) list their models without one. An empty request
 * runs no model.
 * @throws the same errors as {@link fetchBackendStatus}
 */
export async function checkApiKey(fetchJson: FetchJson, url: string, signal: AbortSignal): Promise<void> {
  try {
    await fetchJson(url, "/v1/chat/completions", signal, {});
  } catch (error) {
    if (!(error instanceof UnexpectedResponseError) || error.status === 401) throw error;
  }
}

/**
 * Parses the response to `/api/tags`. No copy is marked as loaded.
 * @returns undefined if it is not in Ollama's format
 */
export function parseTags(body: unknown): ModelCopy[] | undefined {
  const { data: tags } = tagsResponse.safeParse(body);
  return tags === undefined ? undefined : toCopies(tags);
}

function toCopies({ models }: z.output<typeof tagsResponse>): ModelCopy[] {
  return (models ?? []).map((model) => ({
    name: withTag(model.name),
    digest: model.digest.replace(/^sha256:/, ""),
    sizeBytes: model.size,
    modifiedAt: model.modified_at,
    details: model.details ?? {},
    loaded: null,
    ...getExtraFields(model),
  }));
}

async function fetchOllamaStatus(
  fetchJson: FetchJson,
  url: string,
  known: readonly ModelCopy[],
  signal: AbortSignal,
): Promise<BackendStatus> {
  const get = async <Schema extends z.ZodType>(
    path: string,
    schema: Schema,
    limit = signal,
  ): Promise<z.output<Schema>> => {
    const response = schema.safeParse(await fetchJson(url, path, limit));
    if (!response.success) throw new UnexpectedResponseError(`the response to ${path} is not in Ollama's format`);
    return response.data;
  };
  const timeout = AbortSignal.timeout(processesTimeoutMilliseconds);
  const [{ version }, tags, processes] = await Promise.all([
    get("/api/version", versionResponse),
    get("/api/tags", tagsResponse),
    get("/api/ps", processesResponse, AbortSignal.any([signal, timeout])).catch((error: unknown) => {
      if (!timeout.aborted && !signal.aborted) throw error;
    }),
  ]);
  const loaded = new Map<string, ModelCopy["loaded"]>(
    processes === undefined
      ? known.map((copy) => [modelKey(copy.name), copy.loaded])
      : processes.models?.map((process) => {
          const { name, size_vram: sizeVramBytes, size: sizeBytes, expires_at: expiresAt } = process;
          return [modelKey(name), { sizeVramBytes, sizeBytes, expiresAt, ...getExtraFields(process) }];
        }),
  );
  const models = toCopies(tags).map((copy) => ({ ...copy, loaded: loaded.get(modelKey(copy.name)) ?? null }));
  return { version, models: models.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0)) };
}

/**
 * Checks only that the backend is up.
 * @throws the same errors as {@link fetchBackendStatus}
 */
export async function checkUp(fetchJson: FetchJson, { url, api }: Server, signal: AbortSignal): Promise<void> {
  const body = await fetchJson(url, pingPaths[api], signal);
  if ((api === "ollama" ? versionResponse : modelsResponse).safeParse(body).success) return;
  throw new UnexpectedResponseError(`the response to ${pingPaths[api]} has an unexpected format`);
}

export function jsonFetcher(client: BackendClient): FetchJson {
  return async (url, path, signal, json) => {
    const request = json === undefined ? ({ method: "GET" } as const) : ({ method: "POST", json } as const);
    const { statusCode, body } = await client.request(url, { ...request, path, signal });
    const text = await readLimited(
      body as AsyncIterable<Buffer>,
      maxResponseBytes,
      () => new UnexpectedResponseError("its response is too large to be from a model server"),
    );
    if (statusCode !== 200) throw new UnexpectedResponseError(`${path} responded with ${statusCode}`, statusCode);
    try {
      return JSON.parse(text) as unknown;
    } catch {
      throw new UnexpectedResponseError(`the response to ${path} is not JSON`);
    }
  };
}

export function describeFailure(error: unknown, timedOut: boolean, hasKey: boolean): string {
  if (timedOut) return "it did not respond in time";
  if (!(error instanceof UnexpectedResponseError)) return describeConnectionError(error) ?? "it is unreachable";
  if (error.status !== 401 && error.status !== 403) return error.message;
  return hasKey
    ? `it rejects its api_key (status ${error.status})`
    : `it denies access (status ${error.status}); if it requires a key, set api_key`;
}
