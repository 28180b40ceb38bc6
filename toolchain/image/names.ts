/** The names of the built images. */
import { type KitImages, localImages } from "@quorumkit/schema/internal/concerns/default-images.ts";

/** The build targets of node-runtime/Dockerfile. */
export const imageTargets = ["node", "load-balancer"] as const;
export type ImageTarget = (typeof imageTargets)[number];

export type Architecture = "amd64" | "arm64";

/** For example `{ node: "quorumkit/node:0.1.0", … }`. */
export function imageNames({ node, loadBalancer }: KitImages = localImages): Record<ImageTarget, string> {
  return { node, "load-balancer": loadBalancer };
}
