/** `quorumkit:security:RandomToken`: a secret that is generated once and kept in the state until a new one is requested. */
import { randomInt, randomUUID } from "node:crypto";
import { z } from "zod";
import { randomTokenInputs } from "../../resources/host/inputs/keys.ts";
import type { Handler, Properties } from "../core/handler.ts";
import { createHandlerBase } from "../core/inputs.ts";

/** Returns whether an update must generate new keys. */
export function isNextGeneration(old: Properties, { generation }: { generation?: number | undefined }): boolean {
  return generation !== undefined && generation !== old["generation"];
}

/** Each of 62 characters carries 5.95 bits, so the shortest token has 190 bits. */
const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

const { standard, parseInputs, diffInputs } = createHandlerBase(randomTokenInputs, ["length"]);

export const randomToken: Handler = {
  ...standard,
  secrets: ["token", "given"],
  outputs: ["token"],

  diff(_context, _id, old, news) {
    const inputs = parseInputs(news);
    const changes = diffInputs(old, inputs);
    return Promise.resolve({
      changes,
      notes: describeTokenChange(
        old,
        inputs,
        changes.some(({ kind }) => kind === "replace"),
      ),
    });
  },

  create(_context, news) {
    const inputs = parseInputs(news);
    return Promise.resolve({
      id: randomUUID(),
      state: { ...inputs, token: inputs.given ?? generateToken(inputs.length) },
    });
  },

  read(_context, _id, old) {
    // All inputs are optional, so only the missing token identifies an import.
    if (typeof old["token"] !== "string") return Promise.resolve(undefined);
    return Promise.resolve({ state: old, inputs: parseInputs(old) });
  },

  update(_context, _id, old, news) {
    const inputs = parseInputs(news);
    const token = inputs.given ?? (isNextGeneration(old, inputs) ? generateToken(inputs.length) : old["token"]);
    return Promise.resolve({ ...inputs, token });
  },
};

function describeTokenChange(old: Properties, inputs: z.output<typeof randomTokenInputs>, replaced: boolean): string[] {
  const suffix = "a new token: everything that uses the old one must be updated";
  if (inputs.given !== undefined) return inputs.given === old["token"] ? [] : [`sets ${suffix}`];
  return replaced || isNextGeneration(old, inputs) ? [`generates ${suffix}`] : [];
}

/** Generates letters and digits without bias. */
function generateToken(length: number): string {
  return Array.from({ length }, () => characters[randomInt(characters.length)]).join("");
}
