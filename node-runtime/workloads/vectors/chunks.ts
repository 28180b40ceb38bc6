/** @param size the default fits into one transaction of etcd, and into one response of Weaviate */
export function* toChunks<Item>(items: readonly Item[], size = 100): Generator<Item[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}
