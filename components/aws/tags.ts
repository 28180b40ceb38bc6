/** On all that the components make and that takes tags: bills are split by it, and the policy pack knows them by it. */
export const tags = { "quorumkit.io/managed-by": "quorumkit" } as const;
