/** Human-readable sizes (`2MB`, `50Gi`, `1Ti`, `100GB`). They are stored as strings and parsed to bytes. */
import * as z from "zod";
import { type Bounds, quantity } from "./quantity.ts";

const unitBytes = {
  B: 1,
  KB: 1e3,
  MB: 1e6,
  GB: 1e9,
  TB: 1e12,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  TiB: 2 ** 40,
} as const;

export const sizePattern = /^\d+(?:\.\d+)?(?:B|[KMGT]B|[KMGT]iB?)$/;

/** The bounds of each size option, by zod schema. */
export const sizeBounds = z.registry<Bounds>();

/** Parses a size to bytes. Throws a RangeError if it is invalid. */
export function parseSize(text: string): number {
  if (!sizePattern.test(text)) {
    throw new RangeError(`not a size: ${JSON.stringify(text)}; use a value such as 512Mi, 50Gi or 100GB`);
  }
  const amount = Number.parseFloat(text);
  const unit = text.replace(/^[\d.]+/, "");
  return amount * unitBytes[unit as keyof typeof unitBytes];
}

/** Returns the schema for a size with inclusive bounds. */
export function size(bounds: Bounds = {}) {
  const schema = quantity(sizePattern, parseSize, bounds);
  sizeBounds.add(schema, bounds);
  return schema;
}
