/** The entry point that `pulumi preview --policy-pack` runs. */
import { PolicyPack } from "@pulumi/policy";
import { quorumkitPolicies } from "./pulumi.ts";

new PolicyPack("quorumkit", {
  description: "Enforces quorumkit's schema rules and the safety requirements for a cluster's resources.",
  policies: quorumkitPolicies(),
});
