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
    description: "In standby mode, multi_region.regions must include the node's own region and the initial primary.",
    reads: ["multiRegion.mode", "multiRegion.region", "multiRegion.primary", "multiRegion.regions"],
    check: ({ multiRegion }) => {
      if (multiRegion?.mode !== "standby") return [];
      const names = multiRegion.regions.map(({ name }) => name);
      return (["region", "primary"] as const)
        .filter((option) => !names.includes(multiRegion[option]))
        .map((option) => ({
          path: `multiRegion.${option}`,
          message: `there is no region ${JSON.stringify(multiRegion[option])} in multi_region.regions`,
          want: "an entry with that name and its url",
        }));
    },
    counterexample: { security, multi_region: { ...standby, region: "east" } },
  },
  {
    id: "standby-needs-witnesses",
    severity: "error",
    description: "In standby mode, a node requires the witnesses' URLs and their token.",
    reads: ["multiRegion"],
    check: ({ multiRegion }) => {
      if (multiRegion?.mode !== "standby") return [];
      const message = "standby mode requires access to the witnesses, which decide which region accepts writes";
      return [
        ...violationIf(multiRegion.witnesses.length === 0, {
          path: "multiRegion.witnesses",
          message,
          want: "the API URL of each witness",
        }),
        ...violationIf(multiRegion.witnessToken === undefined, {
          path: "multiRegion.witnessToken",
          message,
          want: "the witnesses' admin token",
        }),
      ];
    },
    counterexample: { security, multi_region: { ...standby, witnesses: [] } },
  },
  {
    id: "standby-needs-an-admin-token",
    severity: "error",
    description: "Standby mode requires an admin token, which the regions use to call each other.",
    reads: ["multiRegion", "security.adminToken", "security.adminTokenFile"],
    check: ({ multiRegion, security: { adminToken, adminTokenFile } }) =>
      violationIf(multiRegion?.mode === "standby" && adminToken === undefined && adminTokenFile === undefined, {
        path: "security.adminTokenFile",
        message: "standby mode requires an admin token that all regions share, so that they can call each other",
        want: "security.admin_token_file, security.admin_token or QUORUMKIT_ADMIN_TOKEN",
      }),
    counterexample: { multi_region: standby },
  },
];
