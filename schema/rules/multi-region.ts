/** Validation rules for the multi-region section of a node config. */
import type { NodeConfig } from "../node-config.ts";
import { type Rule, violationIf } from "./rule.ts";

const secret = "TPnJZ0k3v8Qy1mXc5RfW7sLbHd2aGe4u";
const security = { admin_token: secret };
const standby = {
  mode: "standby",
  region: "west",
  primary: "west",
  regions: [{ name: "west", url: "https://west.example.com" }],
  witnesses: ["https://witness.example.com"],
  witness_token: secret,
};

/** Valid options for a node in standby mode, in file format. */
export const standbyNodeExample = { security, multi_region: standby };

export const multiRegionRules: readonly Rule<NodeConfig>[] = [
  {
    id: "own-region-is-listed",
    severity: "error",
    description: "In mode standby the node's own region and the first primary are among the regions.",
    reads: ["multiRegion.mode", "multiRegion.region", "multiRegion.primary", "multiRegion.regions"],
    check: ({ multiRegion }) => {
      if (multiRegion?.mode !== "standby") return [];
      const names = multiRegion.regions.map(({ name }) => name);
      return (["region", "primary"] as const)
        .filter((option) => !names.includes(multiRegion[option]))
        .map((option) => ({
          path: `multiRegion.${option}`,
          message: `there is no region ${JSON.stringify(multiRegion[option])} in multi_region.regions`,
          want: "an item with its name and url there",
        }));
    },
    counterexample: { security, multi_region: { ...standby, region: "east" } },
  },
  {
    id: "standby-needs-witnesses",
    severity: "error",
    description: "In mode standby a node knows the witnesses, and their token.",
    reads: ["multiRegion"],
    check: ({ multiRegion }) => {
      if (multiRegion?.mode !== "standby") return [];
      const message = "the witnesses say who the primary is, and without them no region takes writes";
      return [
        ...violationIf(multiRegion.witnesses.length === 0, {
          path: "multiRegion.witnesses",
          message,
          want: "the address of the API of each",
        }),
        ...violationIf(multiRegion.witnessToken === undefined, {
          path: "multiRegion.witnessToken",
          message,
          want: "their admin token",
        }),
      ];
    },
    counterexample: { security, multi_region: { ...standby, witnesses: [] } },
  },
  {
    id: "standby-needs-an-admin-token",
    severity: "error",
    description: "In mode standby regions call each other with the admin token.",
    reads: ["multiRegion", "security.adminToken", "security.adminTokenFile"],
    check: ({ multiRegion, security: { adminToken, adminTokenFile } }) =>
      violationIf(multiRegion?.mode === "standby" && adminToken === undefined && adminTokenFile === undefined, {
        path: "security.adminTokenFile",
        message: "regions call each other with the admin token, which is the same in all of them",
        want: "security.admin_token_file, security.admin_token or QUORUMKIT_ADMIN_TOKEN",
      }),
    counterexample: { multi_region: standby },
  },
];
