/** Converts the locations and capacities of regions to Route 53 geoproximity policies. Pure. */

/** The location and capacity of a region. */
export interface RegionLocation {
  /** Degrees north. */
  latitude: number;
  /** Degrees east. */
  longitude: number;
  /** The region's capacity relative to the others, in any unit. Default: the smallest of the others. */
  capacity?: number | undefined;
}

const maxBias = 99;

/** Route 53 accepts at most two decimal places. Rounding first avoids "-0.00". */
export function formatCoordinates({ latitude, longitude }: RegionLocation): { latitude: string; longitude: string } {
  const format = (degrees: number) => (Math.round(degrees * 100) / 100).toFixed(2);
  return { latitude: format(latitude), longitude: format(longitude) };
}

/**
 * Route 53 multiplies the distance to a region by `1 - bias / 100`. The area within a given biased distance grows with the
 * inverse square of that factor, so the square root makes it proportional to the capacity.
 */
export function getBias({ capacity }: RegionLocation, all: readonly RegionLocation[]): number {
  if (capacity === undefined) return 0;
  const smallest = Math.min(...all.flatMap((other) => other.capacity ?? []));
  return Math.min(maxBias, Math.round(100 * (1 - Math.sqrt(smallest / capacity))));
}
