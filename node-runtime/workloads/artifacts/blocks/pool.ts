/**
 * Reuses the memory of blocks. Left to the garbage collector, it costs page faults and about 150 MB. A buffer that is not
 * recycled is simply collected, so when in doubt, do not recycle it.
 */

/** Smaller buffers are not pooled, and may therefore be kept. */
export const maxUnpooledBytes = 128 * 1024;
const maxIdleBytes = 40 * 1024 * 1024;
/** Readers ask for one byte more than a block has. */
const slackBytes = 4_096;

/** The most recently used is last. */
const idle: ArrayBuffer[] = [];
const lent = new WeakSet<ArrayBufferLike>();
let idleBytes = 0;

/** The content is undefined. */
export function allocate(size: number): Buffer {
  if (size <= maxUnpooledBytes + 1) return Buffer.allocUnsafeSlow(size);
  const capacity = 2 ** Math.ceil(Math.log2(size - slackBytes)) + slackBytes;
  const index = idle.findLastIndex(({ byteLength }) => byteLength === capacity);
  const [reused] = index === -1 ? [] : idle.splice(index, 1);
  idleBytes -= reused?.byteLength ?? 0;
  return adopt(reused ?? Buffer.allocUnsafeSlow(capacity).buffer, size);
}

/** Makes memory recyclable. Memory of the pool needs this after a move to another thread and back. */
export function adopt(memory: ArrayBuffer, size: number): Buffer {
  lent.add(memory);
  return Buffer.from(memory, 0, size);
}

/** Whether the bytes are at the start of memory that only their owner uses. */
export function isPooled({ buffer, byteOffset }: Buffer): boolean {
  return byteOffset === 0 && lent.has(buffer);
}

/** Nothing may use the buffer, or any part of it, afterwards. */
export function recycle({ buffer }: Buffer): void {
  if (!lent.delete(buffer)) return;
  idle.push(buffer as ArrayBuffer);
  idleBytes += buffer.byteLength;
  while (idleBytes > maxIdleBytes) idleBytes -= idle.shift()?.byteLength ?? 0;
}
