/**
 * What Ollama needs besides a model's GGUF file. Before version 0.30, it ignores the file's Jinja chat template, and sends
 * the bare text of a chat to the model unless the manifest has a layer with a Go template.
 */
import { ApiProblem } from "../../http/problem.ts";
import type { GgufMetadata } from "./input/gguf.ts";

export const ollamaModelType = "application/vnd.ollama.image.model";

export interface InlineBlob {
  readonly mediaType: string;
  readonly text: string;
}

interface ChatFormat {
  readonly name: string;
  /** Returns the text that starts a turn. */
  readonly header: (role: string) => string;
  /** The token that ends a turn, and the text that follows it. */
  readonly stop: string;
  readonly separator: string;
  /** Default: `assistant`. */
  readonly assistantRole?: string;
  /** The system prompt is the start of the user's turn. */
  readonly lacksSystemRole?: true;
}

const chatFormats: readonly ChatFormat[] = [
  { name: "ChatML", header: (role) => `<|im_start|>${role}\n`, stop: "<|im_end|>", separator: "\n" },
  {
    name: "Llama 3",
    header: (role) => `<|start_header_id|>${role}<|end_header_id|>\n\n`,
    stop: "<|eot_id|>",
    separator: "",
  },
  {
    name: "Gemma",
    header: (role) => `<start_of_turn>${role}\n`,
    stop: "<end_of_turn>",
    separator: "\n",
    assistantRole: "model",
    lacksSystemRole: true,
  },
  { name: "Phi-3", header: (role) => `<|${role}|>\n`, stop: "<|end|>", separator: "\n" },
];

/** @throws ApiProblem if Ollama would not run the model correctly */
export function describeOllamaModel(metadata: GgufMetadata): { config: InlineBlob; layers: InlineBlob[] } {
  const { architecture, chatTemplate, hasPooling, isSplit } = metadata;
  if (isSplit) throw unsupported("is one part of a split model", "merge the parts with `llama-gguf-split --merge`");
  const text = JSON.stringify({ model_format: "gguf", model_family: architecture, model_families: [architecture] });
  const config = { mediaType: "application/vnd.docker.container.image.v1+json", text };
  // An embedding model or a base model takes its prompt as it is.
  if (hasPooling || chatTemplate === undefined) return { config, layers: [] };
  const format = detectChatFormat(chatTemplate);
  const layers = [
    { mediaType: "application/vnd.ollama.image.template", text: renderGoTemplate(format) },
    { mediaType: "application/vnd.ollama.image.params", text: JSON.stringify({ stop: [format.stop] }) },
  ];
  return { config, layers };
}

/** Recognizes a format by its tokens, because running an uploaded template would not be safe. */
function detectChatFormat(chatTemplate: string): ChatFormat {
  // These models use the tokens of the formats above, but their reasoning would end up in the response's content.
  if (/<\/?think>/.test(chatTemplate)) throw unsupported("has the chat template of a reasoning model");
  const source = chatTemplate.replaceAll(String.raw`\n`, "\n").replaceAll("' + '", "");
  const format = chatFormats.find(
    ({ header, stop, assistantRole = "assistant" }) => source.includes(header(assistantRole)) && source.includes(stop),
  );
  if (format !== undefined) return format;
  throw unsupported(`has a chat template in none of the formats ${chatFormats.map(({ name }) => name).join(", ")}`);
}

/** Ollama renders it for each exchange of a chat, and ends the last one at `.Response`. */
function renderGoTemplate({
  header,
  stop,
  separator,
  assistantRole = "assistant",
  lacksSystemRole,
}: ChatFormat): string {
  const turn = (role: string, content: string): string => `${header(role)}${content}${stop}${separator}`;
  const ifSet = (field: string, text: string): string => `{{ if .${field} }}${text}{{ end }}`;
  const request = lacksSystemRole
    ? ifSet("Prompt", turn("user", `${ifSet("System", "{{ .System }}\n\n")}{{ .Prompt }}`))
    : ifSet("System", turn("system", "{{ .System }}")) + ifSet("Prompt", turn("user", "{{ .Prompt }}"));
  return request + turn(assistantRole, "{{ .Response }}");
}

function unsupported(
  reason: string,
  fix = "import it with `ollama create` and a Modelfile, and push all of its layers through the registry API",
): ApiProblem {
  const alternative = "To store only the file, upload it as application/octet-stream";
  return new ApiProblem(
    "invalid-request",
    `the GGUF file ${reason}, so it cannot be served as an Ollama model; ${fix}. ${alternative}`,
  );
}
