/** Thresholds and value mappings. */
import {
  MappingType,
  ThresholdsConfigBuilder,
  ThresholdsMode,
  type ValueMap,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { parseDuration } from "@quorumkit/schema";
import type { Color, ValueMapping, Threshold } from "../definition.ts";

/** Green below `value`, otherwise `color`. */
export function badFrom(value: number, color: Color = "red"): Threshold[] {
  return [
    { from: null, color: "green" },
    { from: value, color },
  ];
}

/** Green, orange from `warning`, and red from `limit`. */
export function badAbove(limit: number, warning = limit / 2): Threshold[] {
  return [
    { from: null, color: "green" },
    { from: warning, color: "orange" },
    { from: limit, color: "red" },
  ];
}

/** Red, orange from `low`, and green from `good`. */
export function badBelow(good: number, low?: number): Threshold[] {
  return [
    { from: null, color: "red" },
    ...(low === undefined ? [] : [{ from: low, color: "orange" } as const]),
    { from: good, color: "green" },
  ];
}

/** A single color, for values that are neither good nor bad. */
export function neutral(color: Color = "blue"): Threshold[] {
  return [{ from: null, color }];
}

export function yesOrNo(no: ValueMapping, yes: ValueMapping): Record<string, ValueMapping> {
  return { "0": no, "1": yes };
}

export function toSeconds(duration: string): number {
  return parseDuration(duration) / 1000;
}

export function buildThresholds(thresholds: readonly Threshold[]): ThresholdsConfigBuilder {
  return new ThresholdsConfigBuilder()
    .mode(ThresholdsMode.Absolute)
    .steps(thresholds.map(({ from, color }) => ({ value: from, color })));
}

export function buildValueMap(mappings: Readonly<Record<string, ValueMapping>> = {}): ValueMap {
  const options = Object.entries(mappings).map(([value, { text, color }], index) => [value, { text, color, index }]);
  return { type: MappingType.ValueToText, options: Object.fromEntries(options) as ValueMap["options"] };
}
