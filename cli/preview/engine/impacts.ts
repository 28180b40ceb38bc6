/** Combines the impacts that the specs show with those that the provider reports. Pure. */
import { type FoundImpact, listSpecImpacts } from "@quorumkit/schema/internal/impacts.ts";
import { coversPattern } from "@quorumkit/schema/internal/kit/covers.ts";
import { readSpecs } from "./specs.ts";
import type { Step } from "./steps.ts";

/**
 * Only the provider can compare secrets, but it masks every changed value of a list that has one, including a key's name.
 * So its sentence is dropped if the specs give the same one with the names.
 */
export function findImpacts(steps: readonly Step[], reported: readonly FoundImpact[]): FoundImpact[] {
  const ofSpecs = steps.flatMap((step) => {
    const specs = readSpecs(step, steps);
    return specs === undefined ? [] : listSpecImpacts(...specs);
  });
  const isRepeated = ({ reason: masked }: FoundImpact): boolean =>
    ofSpecs.some(({ reason }) => coversPattern(masked.replaceAll("[secret]", "*"), reason));
  return [...ofSpecs, ...reported.filter((impact) => !isRepeated(impact))];
}
