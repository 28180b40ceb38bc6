/** Set on every taggable resource. Used for cost allocation, and by the policy pack to identify our resources. */
export const tags = { "quorumkit.io/managed-by": "quorumkit" } as const;
