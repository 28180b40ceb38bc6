export type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
