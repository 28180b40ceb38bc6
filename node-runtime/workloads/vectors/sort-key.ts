/** Maps numbers to 64-bit integers in the same order. */

const signBit = 1n << 63n;
const view = new DataView(new ArrayBuffer(8));

export function toSortKey(value: number): bigint {
  // Adding 0 turns -0 into 0.
  view.setFloat64(0, value + 0);
  const bits = view.getBigUint64(0);
  return value < 0 ? BigInt.asUintN(64, ~bits) : bits | signBit;
}

export function fromSortKey(key: bigint): number {
  view.setBigUint64(0, key < signBit ? BigInt.asUintN(64, ~key) : key - signBit);
  return view.getFloat64(0);
}
