/**
 * Runs `work` for each item, at most `limit` at a time. After a failure it starts no further item, and waits for the running
 * ones before it throws, so that the caller can clean up.
 */
export async function forEachConcurrently<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  limit: number,
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  const errors: unknown[] = [];
  const queue = (async function* (): AsyncGenerator<Item> {
    yield* items;
  })();
  const runWorker = async (): Promise<void> => {
    try {
      // An error closes the shared generator, which ends the other workers too.
      for await (const item of queue) await work(item);
    } catch (error) {
      errors.push(error);
    }
  };
  await Promise.all(Array.from({ length: limit }, runWorker));
  if (errors.length > 0) throw errors[0];
}
