/** A prefix identifies a conversation, because all of its requests start the same way. */
import type { Fields } from "./body.ts";

/** Enough of a message to distinguish conversations. */
const maxHashedLength = 1_024;
/** A shorter prompt leaves too little in the cache to justify affinity. */
const minPromptLength = 256;

/** Returns a digest of the messages up to the first user message; undefined if there is none. */
export function chatPrefix({ system, messages }: Fields): string | undefined {
  if (!Array.isArray(messages)) return undefined;
  let text = getStart(system);
  for (const message of messages as readonly (Fields | null)[]) {
    const { role, content } = message ?? {};
    text += `${getStart(role)}\0${getStart(content)}\0`;
    if (role === "user") return digest(text);
  }
  return undefined;
}

/** The same for the Responses API, whose input is a list of messages and other items, or the first user message. */
export function responsesPrefix({ instructions, input }: Fields): string | undefined {
  const messages = typeof input === "string" ? [{ role: "user", content: input }] : input;
  return chatPrefix({ system: instructions, messages });
}

function getStart(content: unknown): string {
  if (content === undefined) return "";
  return (typeof content === "string" ? content : JSON.stringify(content)).slice(0, maxHashedLength);
}

/** Returns a digest of the system prompt, the context and the start of the prompt; undefined if they are short. */
export function promptPrefix({ system, context, prompt }: Fields): string | undefined {
  const begin = Array.isArray(context) ? JSON.stringify(context.slice(0, minPromptLength)) : "";
  const text = `${typeof system === "string" ? system.slice(0, maxHashedLength) : ""}\0${begin}\0`;
  const written = typeof prompt === "string" ? prompt : "";
  if (text.length + written.length < minPromptLength) return undefined;
  // Related prompts share their start and differ at the end.
  return digest(text + written.slice(0, minPromptLength));
}

/**
 * A 64-bit hash (FNV-1a in two halves). It only affects the choice of backend, so it need not be cryptographic. A
 * cryptographic hash would add a tenth to the cost of a request.
 */
function digest(text: string): string {
  let low = 0x811c9dc5;
  let high = 0x01000193;
  for (let index = 0; index < text.length; index += 1) {
    const unit = text.charCodeAt(index);
    low = Math.imul(low ^ unit, 0x01000193);
    high = Math.imul(high ^ (unit + index), 0x85ebca6b);
  }
  // Signed, because V8 formats larger numbers as doubles, which is several times slower.
  return low.toString(36) + high.toString(36);
}
