/** The version of quorumkit: of its package, provider and images. */
export const version = "0.3.0";
