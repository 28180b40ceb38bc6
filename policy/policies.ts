/** All policies. Pure. */
import { awsPolicies } from "./aws.ts";
import { deniedByDefault, noSecretsInConfigMaps, restrictedPods } from "./kubernetes/security.ts";
import { memberPolicies } from "./kubernetes/quorum.ts";
import type { Policy } from "./policy.ts";
import { createRulePolicies } from "./rules/node-rules.ts";
import { zonePolicies } from "./zones.ts";

/** The policies derived from the schema's rules, and those for the resources that support nodes. */
export const policies: readonly Policy[] = [
  ...createRulePolicies(),
  ...memberPolicies,
  restrictedPods,
  deniedByDefault,
  noSecretsInConfigMaps,
  ...awsPolicies,
  ...zonePolicies,
];
