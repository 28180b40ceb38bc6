/** Cluster size presets, as partial specs in file format. */

/** The size names in ascending order. */
export const sizeNames = ["small", "medium", "large"] as const;

type SizeName = (typeof sizeNames)[number];

/** Defaults for a range of node counts, including both members and gateways. */
interface SizePreset {
  /** Inclusive bounds. Without `max` there is no upper bound. */
  nodes: { min: number; max?: number };
  /** These override the environment's defaults. */
  values: Readonly<Record<string, unknown>>;
}

/** The defaults of each size. */
export const sizePresets: Readonly<Record<SizeName, SizePreset>> = {
  small: {
    nodes: { min: 2, max: 5 },
    values: {
      fault_tolerance: {
        redundancy: { default_factor: 2, max_factor: 3 },
        self_healing: { healing_interval: "1m", monitoring_interval: "30s" },
      },
    },
  },
  medium: {
    nodes: { min: 6, max: 15 },
    values: {
      fault_tolerance: {
        redundancy: { default_factor: 3, max_factor: 5 },
        self_healing: { healing_interval: "2m", monitoring_interval: "1m" },
      },
    },
  },
  large: {
    nodes: { min: 16 },
    values: {
      fault_tolerance: {
        redundancy: { default_factor: 5, max_factor: 10 },
        self_healing: { healing_interval: "3m", monitoring_interval: "1m" },
        predictive_detection: { prediction_interval: "2m", window_size: "30m" },
      },
    },
  },
};
