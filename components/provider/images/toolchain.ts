/** Adapts the toolchain's image build, which `quorumkit images --push` uses too, to the provider. */
import { getImageRevision } from "@quorumkit/toolchain/image/context.ts";
import { checkImageTools, provideImages } from "@quorumkit/toolchain/image/images.ts";
import { checkRegistryName } from "@quorumkit/toolchain/image/push.ts";
import { sendProgressTo, withRemedies } from "@quorumkit/toolchain/installer/scripts.ts";
import type { ImageTools } from "./pushed-images.ts";

function rethrow(error: unknown): never {
  throw withRemedies(error);
}

export const imageTools: ImageTools = {
  checkRegistryName(name) {
    try {
      checkRegistryName(name);
    } catch (error) {
      rethrow(error);
    }
  },

  checkBuilder: (architecture) => checkImageTools(architecture).catch(rethrow),

  getRevision: getImageRevision,

  async publish({ registry, username, password, architecture }, log) {
    // Concurrent log calls reach the engine in any order.
    let logged = Promise.resolve();
    sendProgressTo({ write: (text) => (logged = logged.then(() => log("info", text.trim()))), interval: 60_000 });
    const credentials = username === undefined || password === undefined ? undefined : { username, password };
    const { references } = await provideImages({ registry: { name: registry, credentials }, architecture }).catch(
      rethrow,
    );
    const { node, "load-balancer": loadBalancer } = references;
    if (node === undefined || loadBalancer === undefined) throw new Error("an image was not pushed");
    return { node, loadBalancer };
  },
};
