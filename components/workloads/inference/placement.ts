/** The argument `modelServer` of the public `planCluster`, which predates `sidecar`. */
import type { SidecarPlacement } from "../../plan/sidecar.ts";

export interface ModelServerPlacement {
  /** The same as `sidecar`, for the inference workload. */
  modelServer?: "managed" | { url: string; modelsDirectory: string };
}

export function toSidecarPlacement({ modelServer }: ModelServerPlacement): SidecarPlacement | undefined {
  if (typeof modelServer !== "object") return modelServer && "process";
  return { url: modelServer.url, volumePaths: { models: modelServer.modelsDirectory } };
}
