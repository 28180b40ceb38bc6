/** `quorumkit:cloud:FixedOptions`: records the values that a cloud resource was created with, and rejects changes. */
import { randomUUID } from "node:crypto";
import { fixedOptionsInputs } from "../../resources/host/inputs/cloud.ts";
import type { CheckFailure, Context, Properties } from "../core/handler.ts";
import { checkInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";

function rejectChangedValues(_context: Context, olds: Properties | undefined, news: Properties): CheckFailure[] {
  const [before, now] = [olds, news].map((inputs) => fixedOptionsInputs.safeParse(inputs).data);
  if (before === undefined || now === undefined) return checkInputs(fixedOptionsInputs, news);
  return Object.entries(now.values).flatMap(([option, value]) => {
    const was = before.values[option] ?? value;
    const reason = `${option} cannot change from ${was} to ${value} because existing resources depend on it. Revert the change. ${now.way}`;
    return was === value ? [] : [{ property: "values", reason }];
  });
}

export const fixedOptions = createHandler(fixedOptionsInputs, {
  check: rejectChangedValues,
  getId: () => randomUUID(),
});
