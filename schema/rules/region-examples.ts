/** Valid specs with a mode, as files have them, for counterexamples to change. */
import { layer } from "../kit/maps.ts";

type Values = Readonly<Record<string, unknown>>;

/** Three regions `west` (the primary), `east` and `eu`; `items` are laid over them in turn, and `changes` over all. */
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
