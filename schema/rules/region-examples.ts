/** Valid multi-region specs in file format, as a base for counterexamples. */
import { layer } from "../kit/maps.ts";

type Values = Readonly<Record<string, unknown>>;

/**
 * Returns a spec with the regions `west` (the primary), `east` and `eu`. `items` override the regions in order, and
 * `changes` the entire spec.
 */
export function threeRegions(mode: "standby" | "stretched", items: readonly Values[] = [], changes: Values = {}) {
  const list = ["west", "east", "eu"].map((name, index) => ({
    name,
    role: index === 0 ? "primary" : "secondary",
    endpoint: `https://${name}.example.com`,
    domain: `${name}.internal`,
    ...items[index],
  }));
  const spec = { members: 3, target: { kind: "kubernetes" }, backup: { enabled: true }, regions: { mode, list } };
  return layer(spec, changes);
}
