/** Stacks of which something is to be said. */
import type { Preview, StackDrift, StackPreview } from "../../report.ts";

const none = { added: [], changed: [], removed: [] };

/** One that stays as it is, but for what is given. */
export function stackPreview(given: Partial<StackPreview> = {}): StackPreview {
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
    ...given,
  };
}

export function previewOf(stacks: StackPreview[], given: Partial<Preview> = {}): Preview {
  return { version: 1, commits: { head: "", base: "" }, stacks, untouched: [], skipped: [], ...given };
}

/** One that has this text in all its places. */
export function stackOf(text: string, verdict: StackPreview["verdict"] = "rolls-nodes"): StackPreview {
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

export function driftOf(text: string): StackDrift {
  const difference = { resource: text, kind: text, what: text, right: "hand", remedy: text } as const;
  return { stack: text, answer: "differs", reason: text, differences: [difference] };
}
