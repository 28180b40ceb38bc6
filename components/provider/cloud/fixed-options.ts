/** `quorumkit:cloud:FixedOptions`: records the values that a cloud resource was created with, and rejects changes. */
import { randomUUID } from "node:crypto";
import { fixedOptionsInputs } from "../../resources/host/inputs/cloud.ts";
import type { CheckFailure, Handler, Properties } from "../core/handler.ts";
import { checkInputs, createHandlerBase } from "../core/inputs.ts";

const { standard, parseInputs, diffInputs } = createHandlerBase(fixedOptionsInputs, []);

function rejectChangedValues(olds: Properties | undefined, news: Properties): CheckFailure[] {
  const [before, now] = [olds, news].map((inputs) => fixedOptionsInputs.safeParse(inputs).data);
  if (before === undefined || now === undefined) return checkInputs(fixedOptionsInputs, news);
  return Object.entries(now.values).flatMap(([option, value]) => {
    const was = before.values[option] ?? value;
    const reason = `${option} cannot change from ${was} to ${value} because existing resources depend on it. Revert the change. ${now.way}`;
    return was === value ? [] : [{ property: "values", reason }];
  });
}

export const fixedOptions: Handler = {
  ...standard,
  check: (_context, olds, news) => Promise.resolve(rejectChangedValues(olds, news)),
  diff: (_context, _id, old, news) => Promise.resolve({ changes: diffInputs(old, parseInputs(news)), notes: [] }),
  create: (_context, news) => Promise.resolve({ id: randomUUID(), state: parseInputs(news) }),
  update: (_context, _id, _old, news) => Promise.resolve(parseInputs(news)),
};
