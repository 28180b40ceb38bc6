/**
 * Memory for large request bodies. V8 counts buffers as heap growth, so a body of 20 MB and its chunks would each cause a full
 * garbage collection, which delays all other requests.
 */

/** The references are weak, so the next full garbage collection frees the buffers that are no longer needed. */
const spares: WeakRef<Buffer>[] = [];
const maxSpares = 8;

/** Returns a buffer of at least this size. It may contain an earlier body. */
export function takeBuffer(minBytes: number): Buffer {
  // Similar sizes share a buffer. Unwritten space uses no memory.
  const size = 2 ** Math.ceil(Math.log2(minBytes));
  const index = spares.findIndex((spare) => spare.deref()?.length === size);
  const spare = index === -1 ? undefined : spares.splice(index, 1)[0]?.deref();
  return spare ?? Buffer.allocUnsafeSlow(size);
}

/** Lets a later request overwrite a buffer from {@link takeBuffer}. */
export function returnBuffer(buffer: Buffer): void {
  if (spares.unshift(new WeakRef(buffer)) > maxSpares) spares.pop();
}

/** Frees a chunk of a request that has been copied. */
export function freeChunk({ buffer, length }: Buffer): void {
  // Node.js's HTTP parser allocates each chunk separately. Any other chunk may share its memory.
  if (buffer instanceof ArrayBuffer && buffer.byteLength === length) buffer.transfer(0);
}
