/** All policies. Pure. */
import { awsPolicies } from "./aws.ts";
import { deniedByDefault, noSecretsInConfigMaps, restrictedPods } from "./kubernetes/security.ts";
import { memberPolicies } from "./kubernetes/quorum.ts";
import type { Policy } from "./policy.ts";
import { rulePolicies } from "./rules/node-rules.ts";
import { zonePolicies } from "./zones.ts";

/** Those of the schema's rules, and those for what is around nodes. */
export const policies: readonly Policy[] = [
  ...rulePolicies(),
  ...memberPolicies,
  restrictedPods,
  deniedByDefault,
  noSecretsInConfigMaps,
  ...awsPolicies,
  ...zonePolicies,
];
