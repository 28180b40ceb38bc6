/** The messages about a deletion. They say that data is kept only if that is certain. */
import { existsSync } from "node:fs";
import process from "node:process";
import { assessDeletion, isDestructive } from "./deletion.mjs";
import { style } from "./terminal.mjs";

/** @typedef {import("./deletion.mjs").Impact} Impact */

/**
 * What `stop` would do, for the summary of `start`.
 * @param {readonly import("./deletion.mjs").StateResource[]} resources
 * @returns {string} empty if there is nothing to say
 */
export function describeStop(resources, exists = existsSync) {
  if (resources.some(({ protect }) => protect)) return "blocked while resources are protected";
  const impact = assessDeletion(resources, exists);
  const { deleted, kept, unmanaged } = impact;
  if (deleted.length > 0) return `DELETES the data in ${abbreviate(deleted.map(({ location }) => location))}`;
  if (isDestructive(impact)) return "may delete data, and lists it first";
  if (unmanaged.length > 0) return "leaves retained resources running";
  return kept.length === 0 ? "" : `the data stays in ${abbreviate(kept)}`;
}

/** @param {readonly string[]} locations */
function abbreviate([first, ...others]) {
  return others.length === 0 ? first : `${first} and ${others.length} more`;
}

/**
 * The report after `pulumi destroy` has succeeded.
 * @param {string} stack
 * @param {Impact} planned
 * @param {string} start the command that starts the stack again
 */
export function describeStopped(stack, planned, start, exists = existsSync) {
  // The provider leaves a node and its directory alone if a different resource has adopted them.
  const surviving = planned.deleted.filter(({ directory }) => directory !== undefined && exists(directory));
  const impact = {
    ...planned,
    deleted: planned.deleted.filter((data) => !surviving.includes(data)),
    unknown: [...planned.unknown, ...surviving.map(({ location }) => `${location} still exists, and may be in use.`)],
  };
  const { kept, unknown, unmanaged } = impact;
  const isDown = unknown.length + unmanaged.length === 0;
  const headline = isDown
    ? style("green", `Stack ${stack} is down.`, process.stdout)
    : style("yellow", `Stack ${stack} may not be down.`, process.stdout);
  const again = `Start again: ${start}`;
  if (!isDown || isDestructive(impact)) return [headline, ...describeImpact(impact, "done"), again].join("\n");
  if (kept.length === 1) return `${headline} Its data is kept in ${kept[0]}. ${again}`;
  return [headline, ...section("Its data is kept in:", kept), again].join("\n");
}

/**
 * @param {Impact} impact
 * @param {"planned" | "done"} stage
 * @returns {string[]} lines
 */
export function describeImpact({ deleted, kept, foreign, unknown, unmanaged }, stage) {
  const are = stage === "planned" ? "will be" : "were";
  const locations = deleted.map(({ location, advice }) =>
    advice && stage === "planned" ? `${location}. ${advice}` : location,
  );
  const isCertain = foreign.length + unknown.length === 0;
  return [
    ...section(`This data ${stage === "planned" ? "will be" : "was"} deleted permanently:`, locations),
    ...section(`These resources do not belong to quorumkit and ${are} deleted, with any data in them:`, foreign),
    ...section("The outcome for these resources is unknown:", unknown),
    ...section(`These ${are} only removed from the state (retainOnDelete), and keep running unmanaged:`, unmanaged),
    ...section(isCertain ? "Not deleted:" : "Not deleted, unless it depends on one of the above:", kept),
  ];
}

/**
 * @param {string} title
 * @param {readonly string[]} items
 * @returns {string[]}
 */
export function section(title, items) {
  return items.length === 0 ? [] : [title, ...items.map((item) => `  - ${item}`)];
}
