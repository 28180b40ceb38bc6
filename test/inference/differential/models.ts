/** The models and inputs that the cases of all APIs share. */
import { Ollama } from "ollama";
import { provideTinyModel } from "../../support/ollama/tiny-model.ts";

const history =
  "{{ range .Messages }}{{ .Role }}: {{ if .Thinking }}<think>{{ .Thinking }}</think>{{ end }}{{ .Content }}" +
  "{{ range .ToolCalls }}{{ .Function }}{{ end }}\n{{ end }}";

/** Ollama derives capabilities from the template. `able` supports tools, and with `think` all of its output is thinking. */
export async function createModels(url: string): Promise<void> {
  await provideTinyModel(url, "tiny", { parameters: { seed: 1, temperature: 0 } });
  const template = `{{ range .Tools }}{{ .Function.Name }}\n{{ end }}${history}{{ if .Think }}<think>{{ end }}`;
  await new Ollama({ host: url }).create({ model: "team/able:v1", from: "tiny", template });
}

export const tiny = "tiny";
export const able = "team/able:v1";
export const prompt = "the node is up";
export const messages = [{ role: "user" as const, content: prompt }];
/** Longer than the models' context. */
export const longText = "the node is up ".repeat(400);

export const tool = {
  name: "get_weather",
  description: "Returns the weather",
  parameters: { type: "object" as const, properties: { city: { type: "string" } }, required: ["city"] },
};

function constantObject(members: Record<string, unknown>) {
  const properties = Object.fromEntries(Object.entries(members).map(([name, value]) => [name, { const: value }]));
  return { type: "object", properties, required: Object.keys(members), additionalProperties: false };
}

export const answerSchema = constantObject({ state: "up" });
/** The weights are random, so only a schema makes the model write something that Ollama parses as a tool call. */
export const toolCallSchema = constantObject({ name: tool.name, arguments: { city: "Oslo" } });

/** Fields that neither Ollama nor the gateway knows. */
export const unknownFields: object = { future_option: { nested: [1, null] }, another: "x" };

export const notFoundHint = "the gateway suggests similar models";
export const notFoundReason =
  "model 'tin' not found, try pulling it first; the closest matches are 'tiny:latest' (on node-1/a)";
