/** State-only previews, for when nodes are unreachable or the previewed code must not reach them. */
import type { Handler } from "./handler.ts";

/** The environment variable that enables state-only previews. */
export const stateOnlyVariable = "QUORUMKIT_PREVIEW_BY_STATE";

/** Returns the handlers for state-only previews. They reject updates, which would change resources that were not inspected. */
export function toStateOnlyHandlers(handlers: ReadonlyMap<string, Handler>): ReadonlyMap<string, Handler> {
  return new Map(
    [...handlers].map(([type, handler]) => [type, { ...handler, ...handler.byState, ...rejectingOperations }]),
  );
}

const rejectOperation = () =>
  Promise.reject(
    new Error(`${stateOnlyVariable} is set, but it is only for previews. Nothing was changed. Fix: unset it`),
  );

const rejectingOperations = {
  findBlockers: () => Promise.resolve([]),
  create: rejectOperation,
  read: rejectOperation,
  update: rejectOperation,
  delete: rejectOperation,
} satisfies Partial<Handler>;
