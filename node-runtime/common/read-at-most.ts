/**
 * Reads a stream into memory.
 * @throws the error from `createError` as soon as the stream exceeds `maxBytes`
 */
export async function readAtMost(
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
  maxBytes: number,
  createError: () => Error,
): Promise<Buffer> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const chunk of chunks) {
    size += chunk.length;
    if (size > maxBytes) throw createError();
    parts.push(chunk);
  }
  return Buffer.concat(parts);
}
