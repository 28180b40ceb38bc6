/** Lets a unit's resource follow its host: while that is away, and to a new address. */
import * as z from "zod";
import { sshInputs } from "../../resources/host/inputs/ssh.ts";
import type { Handler, Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { parseOwner } from "../core/ownership.ts";
import { inspectUnit } from "./remote-unit.ts";

const sshSchema = z.object(sshInputs);

/** @param getName returns the name of the unit in a resource's state */
export function followHost(handler: Handler, getName: (state: Properties) => string): Handler {
  /** Only the disk that this resource has written to has its ownership token. */
  const hasMoved = async (old: Properties, news: Properties): Promise<boolean> => {
    if (old["host"] === news["host"] || old["owner"] === undefined) return false;
    const { ownerText } = await inspectUnit(readInputs(sshSchema, news), getName(old), []);
    return parseOwner(ownerText)?.token === old["owner"];
  };
  const diff: Handler["diff"] = async (context, id, old, news) => {
    if (!(await hasMoved(old, news))) return handler.diff(context, id, old, news);
    const { changes, notes } = await handler.diff(context, id, { ...old, host: news["host"] }, news);
    return { changes: [{ path: "host", kind: "update", input: true }, ...changes], notes };
  };
  const { byState } = handler;
  return {
    ...handler,
    diff: diffUnlessAway(diff),
    ...(byState && { byState: { ...byState, diff: diffUnlessAway(byState.diff) } }),
    create(context, inputs) {
      if (!isAway(inputs)) return handler.create(context, inputs);
      throw new Error(
        `nothing can be installed on ${String(inputs["host"])} while it is away. Fix: make this change once it is back`,
      );
    },
    read: async (context, id, old) => (isAway(old) ? { inputs: old, state: old } : handler.read(context, id, old)),
    // The state keeps what the unit runs, so that the first update after its return finds all changes.
    update: async (context, id, old, news) =>
      isAway(news) ? { ...old, away: true } : handler.update(context, id, old, news),
  };
}

function isAway({ away }: Properties): boolean {
  return away === true;
}

function diffUnlessAway(diff: Handler["diff"]): Handler["diff"] {
  return async (context, id, old, news) => {
    if (!isAway(news)) return diff(context, id, old, news);
    return { changes: isAway(old) ? [] : [{ path: "away", kind: "add", input: true }], notes: [] };
  };
}
