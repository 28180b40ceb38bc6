/** The entry point that `pulumi preview --policy-pack` runs. */
import { PolicyPack } from "@pulumi/policy";
import { quorumkitPolicies } from "./pulumi.ts";

new PolicyPack("quorumkit", {
  description: "The rules of quorumkit's schema, and what has to surround nodes.",
  policies: quorumkitPolicies(),
});
