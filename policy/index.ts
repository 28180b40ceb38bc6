/** Validates stacks that contain quorumkit clusters. */
export {
  evaluatePolicy,
  /** @deprecated Use `evaluatePolicy`. */
  evaluatePolicy as judge,
  type Finding,
  type Policy,
  type PolicyOptions,
} from "./policy.ts";
export { policies } from "./policies.ts";
export { quorumkitPolicies } from "./pulumi.ts";
export { unknownValue, type Resource, type Values } from "./resource.ts";
