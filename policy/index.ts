/** Validates stacks that contain quorumkit clusters. */
export { judge, type Finding, type Policy, type PolicyOptions } from "./policy.ts";
export { policies } from "./policies.ts";
export { quorumkitPolicies } from "./pulumi.ts";
export { unknownValue, type Resource, type Values } from "./resource.ts";
