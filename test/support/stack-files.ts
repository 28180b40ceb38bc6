/** Reads this repository's stack files. */
import { join } from "node:path";
import { listMaps, mapAt, without } from "@quorumkit/schema/internal/kit/maps.ts";
import { readCluster } from "../../components/plan/stack-file/cluster.ts";
import { parseStackText, specKey } from "../../components/plan/stack-file/config.ts";
import { readTextFile } from "../../components/plan/stack-file/project.ts";
import { readSharedSpec } from "../../components/plan/stack-file/shared-spec.ts";
import { root } from "./toolchain.ts";

/** Returns a stack's cluster merged over its shared spec, in file notation. Omits `regions` unless requested. */
export function readStackCluster(
  stack: string,
  { regions = false }: { regions?: boolean } = {},
): Record<string, unknown> {
  const path = join(root, "stacks", `Pulumi.${stack}.yaml`);
  const file = parseStackText(readTextFile(path));
  const cluster = mapAt(readCluster(file.config, file, readSharedSpec(path, file.config[specKey])).wire);
  if (regions) return cluster;
  const alone = mapAt(without(cluster, ["regions"]));
  const { here, list } = mapAt(cluster, "regions");
  const members = listMaps(list).find(({ name }) => name === here)?.["members"];
  // A region on its own keeps its size.
  return members === undefined ? alone : { ...alone, members };
}
