import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { version } from "../version.ts";

export type KitImages = Readonly<Record<"node" | "loadBalancer", string>>;

/** The names under which `quorumkit images` builds the images. No registry has them. */
export const localImages: KitImages = {
  node: `quorumkit/node:${version}`,
  loadBalancer: `quorumkit/load-balancer:${version}`,
};

// The digests depend on the code, so the release adds this file to the finished package (toolchain/release/publish/package.mjs).
const releaseFile = join(import.meta.dirname, "released-images.json");

/** The images of this package's release, by digest. Undefined in a checkout, and in a package that was built from one. */
export const releasedImages: KitImages | undefined = existsSync(releaseFile)
  ? (JSON.parse(readFileSync(releaseFile, "utf8")) as KitImages)
  : undefined;

export const defaultImages: KitImages = releasedImages ?? localImages;

export const nginxExporterImage = "nginx/nginx-prometheus-exporter:1.5.3";
