import { version } from "../version.ts";

/** The names under which `quorumkit images` builds the images. No registry has them. */
export const defaultImages = {
  node: `quorumkit/node:${version}`,
  loadBalancer: `quorumkit/load-balancer:${version}`,
} as const;
