/** The package as a release publishes it, with its images in a local registry. */
import { basename, join } from "node:path";
import { version } from "@quorumkit/schema/internal/version.ts";
import { imageTargets } from "../../toolchain/image/names.ts";
import { pushImage } from "../../toolchain/image/push.ts";
import { pushManifestList } from "../../toolchain/release/publish/manifests.mjs";
import { writeReleasedPackage } from "../../toolchain/release/publish/package.mjs";
import { buildImages, type Docker } from "./docker.ts";
import { packKit } from "./packed-kit.ts";
import { startRegistry } from "./registry.ts";
import { temporaryFolder } from "./temporary.ts";

export async function releaseKit(
  resources: AsyncDisposableStack,
  docker: Docker,
): Promise<{ tarball: string; images: Record<"node" | "loadBalancer", string> }> {
  const name = `${await startRegistry(resources)}/release`;
  const [packed, built] = await Promise.all([packKit(), buildImages(docker)]);
  const [node = "", loadBalancer = ""] = await Promise.all(
    built.map(async (image, index) => {
      const target = imageTargets[index] ?? "node";
      const amd64 = await pushImage(image, target, { name }, docker.host);
      return pushManifestList({ tagged: `${name}/${target}:${version}`, images: { amd64 } });
    }),
  );
  const { path } = resources.use(temporaryFolder());
  writeReleasedPackage(packed, path, { node, loadBalancer });
  return { tarball: join(path, basename(packed)), images: { node, loadBalancer } };
}
