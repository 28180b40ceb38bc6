/** Where the options of the `artifacts` workload have an effect. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { hasGateways } from "../../rules/ignored-options/conditions.ts";
import { type OptionUse, within } from "../../rules/ignored-options/mode.ts";

function usesPlacement({ artifacts: { placement } }: ClusterSpec, ...kinds: readonly string[]): boolean {
  const { sensitiveData, publicData, cachedData, complianceData } = placement;
  return [sensitiveData, publicData, cachedData, complianceData].some((kind) => kinds.includes(kind));
}

export const optionUse: OptionUse = {
  exclusive: ["security.apiKeys.[].repositories"],
  modes: [
    {
      options: ["artifacts.storage.s3"],
      when: ({ artifacts }) => artifacts.storage.backend === "filesystem",
      // A restore copies from the bucket, and leaves nothing there. The rule artifact-bucket-is-used reports any other bucket.
      isQuiet: ({ artifacts, restore }) => restore !== undefined || artifacts.storage.s3.bucket !== undefined,
      because: "the backend filesystem stores blocks on the members' disks",
      fix: "set artifacts.storage.backend to s3",
    },
    {
      options: ["artifacts.cacheSize"],
      when: (spec) => spec.artifacts.storage.backend === "filesystem" && !hasGateways(spec),
      because: "members with the backend filesystem have no cache",
      fix: "add gateways",
    },
    {
      options: within("artifacts", "publicRepositories", "ollamaKeys"),
      when: ({ security }) => !security.auth.enabled,
      because: "clients can access all repositories without a credential",
      fix: "set security.auth.enabled to true",
    },
    {
      options: ["artifacts.garbageCollection.interval"],
      when: ({ artifacts }) => !artifacts.garbageCollection.enabled,
      because: "garbage collection runs only on request",
      fix: "set artifacts.garbage_collection.enabled to true",
    },
    {
      options: ["artifacts.repair"],
      when: ({ artifacts }) => !artifacts.repair.enabled,
      because: "periodic scrubs are disabled",
      fix: "set artifacts.repair.enabled to true",
    },
    {
      options: ["artifacts.placement.specificRegions"],
      when: (spec) => !usesPlacement(spec, "specific_region"),
      because: "no placement is specific_region",
      fix: "set a placement such as artifacts.placement.public_data to specific_region",
    },
    {
      options: ["artifacts.placement.onPremisesRegions"],
      when: (spec) => !usesPlacement(spec, "on_premises", "cloud"),
      because: "no placement is on_premises or cloud",
      fix: "set a placement such as artifacts.placement.public_data to on_premises",
    },
  ],
};
