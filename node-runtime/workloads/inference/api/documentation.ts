/** Describes the routes of Ollama's, OpenAI's and Anthropic's APIs in the OpenAPI document. Nothing here validates a request. */
import * as z from "zod";
import type { ApiStyle } from "../proxy/style.ts";
import { type FieldTable, fieldTypes, modelNamePattern } from "./fields.ts";

/** @param models the required fields, which name a model */
export function describeBody(table: FieldTable, models: readonly string[]): z.ZodType {
  const fields = Object.entries(table)
    .filter(([name]) => !name.startsWith("_"))
    .map(([name, type]) => [
      name,
      models.includes(name) ? z.string().regex(modelNamePattern) : fieldTypes[type].schema.nullish(),
    ]);
  return z
    .looseObject(Object.fromEntries(fields) as z.ZodRawShape)
    .describe("The fields that the gateway checks. It passes all others to the model server");
}

/**
 * A response of the model server.
 * @param streamType the content type if it is streamed
 */
export function describeResponse(streamType?: string): object {
  const stream = streamType === undefined ? {} : { [streamType]: { schema: z.unknown() } };
  return { description: "Success", content: { "application/json": { schema: z.looseObject({}) }, ...stream } };
}

export function emptyResponse(description: string): z.ZodType {
  return z.null().describe(description);
}

const errorBodies: Readonly<Record<ApiStyle["name"], z.ZodType>> = {
  ollama: z.looseObject({ error: z.string() }),
  openai: z.looseObject({ error: z.looseObject({ message: z.string(), type: z.string() }) }),
  anthropic: z.looseObject({
    type: z.literal("error"),
    error: z.looseObject({ type: z.string(), message: z.string() }),
  }),
};

/** The statuses are ranges, because the gateway relays those of the model server. */
export function describeErrors(api: ApiStyle["name"]): object {
  const content = { "application/json": { schema: errorBodies[api] } };
  return {
    "4xx": { description: "The gateway or the model server rejected the request", content },
    "5xx": { description: "No model server is available, or it failed", content },
  };
}
