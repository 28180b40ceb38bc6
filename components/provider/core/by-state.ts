/** State-only previews, for when nodes are unreachable or the previewed code must not reach them. */
import type { Handler } from "./handler.ts";

/** The environment variable that enables state-only previews. */
export const byStateVariable = "QUORUMKIT_PREVIEW_BY_STATE";

/** Returns the handlers for state-only previews. They reject updates, which would change resources that were not inspected. */
export function byStateAlone(handlers: ReadonlyMap<string, Handler>): ReadonlyMap<string, Handler> {
  return new Map([...handlers].map(([type, handler]) => [type, { ...handler, ...handler.byState, ...refusing }]));
}

const refuse = () =>
  Promise.reject(new Error(`${byStateVariable} is set, which is for previews: nothing was changed. Unset it`));

const refusing = {
  hindrances: () => Promise.resolve([]),
  create: refuse,
  read: refuse,
  update: refuse,
  delete: refuse,
} satisfies Partial<Handler>;
