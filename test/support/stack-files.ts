/** What the stack files of this repository say. */
import { join } from "node:path";
import { mapAt, readLocated } from "@quorumkit/schema";
import { clusterKey, specKey } from "../../components/plan/stack-file/config.ts";
import { readTextFile } from "../../components/plan/stack-file/project.ts";
import { layOverShared, openShared } from "../../components/plan/stack-file/shared-spec.ts";
import { root } from "./toolchain.ts";

/** The cluster of a stack over its shared spec, as files have it; without its regions unless they are asked for. */
export function clusterOfStack(
  stack: string,
  { regions = false }: { regions?: boolean } = {},
): Record<string, unknown> {
  const path = join(root, "stacks", `Pulumi.${stack}.yaml`);
  const text = readTextFile(path);
  const config = mapAt(readLocated(text).value, "config");
  const cluster = mapAt(
    layOverShared(text, config[clusterKey], config[specKey], openShared(path, config[specKey])).wire,
  );
  return Object.fromEntries(Object.entries(cluster).filter(([key]) => regions || key !== "regions"));
}
