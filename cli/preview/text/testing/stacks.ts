/** Stack preview fixtures. */
import type { Preview, StackDrift, StackPreview } from "../../report.ts";

const none = { added: [], changed: [], removed: [] };

/** Returns an unchanged stack with the given overrides. */
export function stackPreview(overrides: Partial<StackPreview> = {}): StackPreview {
  return {
    stack: "dev",
    verdict: "nothing",
    reason: "",
    basis: "state",
    options: [],
    resources: [],
    order: [],
    alerts: none,
    dashboards: none,
    warnings: [],
    unchecked: [],
    ...overrides,
  };
}

export function createPreview(stacks: StackPreview[], overrides: Partial<Preview> = {}): Preview {
  return { version: 1, commits: { head: "", base: "" }, stacks, untouched: [], skipped: [], ...overrides };
}

/** Returns a stack that has this text in every field. */
export function stackWithText(text: string, verdict: StackPreview["verdict"] = "rolls-nodes"): StackPreview {
  const names = { added: [text], changed: [text, text], removed: [text] };
  return {
    stack: text,
    verdict,
    reason: text,
    basis: "nodes",
    options: [{ option: text, before: text, after: text, effect: text, nodes: [text, text] }],
    resources: [{ kind: text, create: 1, update: 0, replace: 0, delete: 2 }],
    order: [text, text],
    alerts: names,
    dashboards: names,
    warnings: [text],
    unchecked: [text],
  };
}

export function driftWithText(text: string): StackDrift {
  const difference = { resource: text, kind: text, what: text, right: "hand", remedy: text } as const;
  return { stack: text, answer: "differs", reason: text, differences: [difference] };
}
