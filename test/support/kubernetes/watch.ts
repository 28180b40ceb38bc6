/** Watches objects of a test cluster, for the small controllers that replace a cloud's. */
import {
  type KubeConfig,
  type KubernetesListObject,
  type KubernetesObject,
  makeInformer,
} from "@kubernetes/client-node";
import { setTimeout as delay } from "node:timers/promises";

/** Watches all objects of a kind and calls the handlers sequentially for each change. */
export function watchObjects<Kind extends KubernetesObject>(
  config: KubeConfig,
  path: string,
  list: () => Promise<KubernetesListObject<Kind>>,
  { changed, deleted }: { changed: (object: Kind) => Promise<void>; deleted?: (object: Kind) => Promise<void> },
): { stop: () => Promise<void> } {
  const informer = makeInformer(config, path, list);
  let isStopped = false;
  let work = Promise.resolve();
  const enqueue = (handler: ((object: Kind) => Promise<void>) | undefined) => (object: Kind) => {
    work = work.then(async () => {
      try {
        if (!isStopped) await handler?.(object);
      } catch (error) {
        console.error(`${path}: ${object.metadata?.name ?? ""}: ${String(error)}`);
      }
    });
  };
  informer.on("add", enqueue(changed));
  informer.on("update", enqueue(changed));
  informer.on("delete", enqueue(deleted));
  const start = async () => {
    while (!isStopped) {
      try {
        await informer.start();
        return;
      } catch {
        await delay(500);
      }
    }
  };
  informer.on("error", () => {
    void start();
  });
  void start();
  return {
    stop: async () => {
      isStopped = true;
      await informer.stop();
      await work;
    },
  };
}
