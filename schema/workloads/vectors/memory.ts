/** The memory model that validation and the nodes share. */

/** Returns the bytes that one vector takes in an HNSW graph with `m` links. */
export function estimateVectorMemory(dimension: number, m: number, binary: boolean): number {
  return (binary ? Math.ceil(dimension / 8) : 4 * dimension) + 8 * m + 120;
}

/** Returns the part of a node's memory limit that the graphs may use. The rest is for requests, caches and the store. */
export function computeIndexBudget(memoryLimit: number): number {
  return Math.max(memoryLimit / 8, Math.min(0.7 * memoryLimit, memoryLimit - 512 * 1024 * 1024));
}
