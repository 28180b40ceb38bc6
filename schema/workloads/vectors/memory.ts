/** The memory model that validation and the nodes share. */
import type { NodeConfig } from "../../node-config.ts";

/** The options that determine how an HNSW graph is built. */
export interface GraphShape {
  readonly m: number;
  readonly efConstruction: number;
  readonly binary: boolean;
  /** Never false, so that a shape equals one that an earlier release has saved. */
  readonly bfloat16?: true;
}

/** Weaviate has no half-precision graph. */
export function toGraphShape({ hnsw, quantization }: NodeConfig["vectors"]["index"], onWeaviate: boolean): GraphShape {
  const shape = { m: hnsw.m, efConstruction: hnsw.efConstruction, binary: quantization === "binary" };
  return quantization === "bfloat16" && !onWeaviate ? { ...shape, bfloat16: true } : shape;
}

/** Returns the bytes that one vector takes in a graph. */
export function estimateVectorMemory(dimension: number, { m, binary, bfloat16 }: GraphShape): number {
  const bits = binary ? 1 : bfloat16 ? 16 : 32;
  return Math.ceil((bits * dimension) / 8) + 8 * m + 120;
}

/** Documents beyond this share of their limit in etcd cause a warning. It comes early, because a move takes planning. */
export const storeWarningShare = 0.7;

/** Returns the part of a node's memory limit that the graphs may use. The rest is for requests, caches and the store. */
export function computeIndexBudget(memoryLimit: number): number {
  return Math.max(memoryLimit / 8, Math.min(0.7 * memoryLimit, memoryLimit - 512 * 1024 * 1024));
}
