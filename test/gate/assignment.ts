/** Decides which system the gate tests in depth on each target. */
import assert from "node:assert/strict";
import { type SystemName, systemNames } from "@quorumkit/schema";
import { rotate } from "../support/matrix.ts";

/** The first four are clustered, so every run gives each system three members once. */
const targets = ["local-cluster", "hosts", "compose", "kubernetes", "single-node"] as const;
export type TargetName = (typeof targets)[number];

/** Four consecutive seeds make each system the main one on each target. */
export function assignSystems(target: TargetName): { main: SystemName; others: SystemName[] } {
  const [main = assert.fail("there are no systems"), ...others] = rotate(systemNames, targets.indexOf(target));
  return { main, others };
}
