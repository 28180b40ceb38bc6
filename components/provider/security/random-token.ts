/** `quorumkit:security:RandomToken`: a secret that is generated once and kept in the state until a new one is requested. */
import { randomInt, randomUUID } from "node:crypto";
import { randomTokenInputs } from "../../resources/host/inputs/keys.ts";
import type { Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";

/** Returns whether an update must generate new keys. */
export function isNextGeneration(old: Properties, { generation }: { generation?: number | undefined }): boolean {
  return generation !== undefined && generation !== old["generation"];
}

/** Each of 62 characters carries 5.95 bits, so the shortest token has 190 bits. */
const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

export const randomToken = createHandler(randomTokenInputs, {
  replacing: ["length"],
  secrets: ["token", "given"],
  outputs: ["token"],
  getId: () => randomUUID(),

  diff(_context, { old, inputs, changes }) {
    const suffix = "a new token: everything that uses the old one must be updated";
    if (inputs.given !== undefined) return inputs.given === old["token"] ? {} : { notes: [`sets ${suffix}`] };
    const isReplaced = changes.some(({ kind }) => kind === "replace");
    return isReplaced || isNextGeneration(old, inputs) ? { notes: [`generates ${suffix}`] } : {};
  },

  create: (_context, inputs) => ({ ...inputs, token: inputs.given ?? generateToken(inputs.length) }),

  read(_context, _id, old) {
    // All inputs are optional, so only the missing token identifies an import.
    if (typeof old["token"] !== "string") return Promise.resolve(undefined);
    return Promise.resolve({ state: old, inputs: readInputs(randomTokenInputs, old) });
  },

  update(_context, inputs, old) {
    const token = inputs.given ?? (isNextGeneration(old, inputs) ? generateToken(inputs.length) : old["token"]);
    return { ...inputs, token };
  },
});

/** Generates letters and digits without bias. */
function generateToken(length: number): string {
  return Array.from({ length }, () => characters[randomInt(characters.length)]).join("");
}
