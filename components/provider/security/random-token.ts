/** `quorumkit:security:RandomToken`: a secret that is drawn once and then kept in the state, until another is asked for. */
import { randomInt, randomUUID } from "node:crypto";
import { z } from "zod";
import type { Handler, Properties } from "../core/handler.ts";
import { kindOf } from "../core/inputs.ts";

/** Another number asks for new keys; without one they stay as they are. */
export const generationInput = z.int().min(1).optional();

/** Whether an update has to make new keys. */
export function isNextGeneration(old: Properties, { generation }: { generation?: number | undefined }): boolean {
  return generation !== undefined && generation !== old["generation"];
}

/** A character of 62 carries 5.95 bits, so the shortest token has 190 of them. */
const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

const shape = z.object({
  /** In characters. Another length is another token. */
  length: z.int().min(32).max(512).default(48),
  generation: generationInput,
  /** Takes the place of a drawn one. */
  given: z.string().min(32).optional(),
});

const { standard, inputsOf, changesOf } = kindOf(shape, ["length"]);

export const randomToken: Handler = {
  ...standard,
  secrets: ["token", "given"],
  outputs: ["token"],

  diff(_context, _id, old, news) {
    const inputs = inputsOf(news);
    const changes = changesOf(old, inputs);
    return Promise.resolve({
      changes,
      notes: notesOf(
        old,
        inputs,
        changes.some(({ kind }) => kind === "replace"),
      ),
    });
  },

  create(_context, news) {
    const inputs = inputsOf(news);
    return Promise.resolve({ id: randomUUID(), state: { ...inputs, token: inputs.given ?? drawToken(inputs.length) } });
  },

  read(_context, _id, old) {
    // All inputs may be left out, so that they alone don't tell an import.
    if (typeof old["token"] !== "string") return Promise.resolve(undefined);
    return Promise.resolve({ state: old, inputs: inputsOf(old) });
  },

  update(_context, _id, old, news) {
    const inputs = inputsOf(news);
    const token = inputs.given ?? (isNextGeneration(old, inputs) ? drawToken(inputs.length) : old["token"]);
    return Promise.resolve({ ...inputs, token });
  },
};

function notesOf(old: Properties, inputs: z.output<typeof shape>, replaced: boolean): string[] {
  const told = "another token: everything that shares it has to be told";
  if (inputs.given !== undefined) return inputs.given === old["token"] ? [] : [`takes ${told}`];
  return replaced || isNextGeneration(old, inputs) ? [`draws ${told}`] : [];
}

/** Letters and digits, each drawn without bias. */
function drawToken(length: number): string {
  return Array.from({ length }, () => characters[randomInt(characters.length)]).join("");
}
