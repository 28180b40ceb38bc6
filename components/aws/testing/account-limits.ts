/** The responses of a mock AWS account that both Pulumi's mocks and the stand-in provider give. */
type Values = Record<string, unknown>;

export interface AccountLimits {
  /** The default of a new account is 5. */
  vcpus?: number;
  /** The Name tags of the allocated Elastic IPs. The quota is 5. */
  addresses?: string[];
  /** Versions by cluster name. */
  clusters?: Record<string, string>;
}

const inDays = (days: number) => new Date(Date.now() + days * 86_400_000).toISOString();

/** Returns undefined for lookups that are not about quotas or versions. */
export function lookUpAccount(
  token: string,
  args: Values,
  { vcpus = 64, addresses = [], clusters = {} }: AccountLimits = {},
): Values | undefined {
  const [filter] = (args["filters"] ?? []) as { values: string[] }[];
  const responses: Record<string, Values> = {
    getServiceQuota: { value: { "L-1216C47A": vcpus, "L-0263D0A3": 5 }[String(args["quotaCode"])] },
    getEips: { allocationIds: addresses.filter((name) => filter?.values.includes(name) ?? true) },
    getClusters: { names: Object.keys(clusters) },
    getCluster: { version: clusters[String(args["name"])] },
    getClusterVersions: {
      clusterVersions: [
        { clusterVersion: "1.31", versionStatus: "UNSUPPORTED", endOfStandardSupportDate: inDays(-400) },
        { clusterVersion: "1.33", versionStatus: "EXTENDED_SUPPORT", endOfStandardSupportDate: inDays(-150) },
        { clusterVersion: "1.34", versionStatus: "STANDARD_SUPPORT", endOfStandardSupportDate: inDays(30) },
        { clusterVersion: "1.35", versionStatus: "STANDARD_SUPPORT", endOfStandardSupportDate: inDays(200) },
      ],
    },
  };
  return responses[token.split(":").at(-1) ?? ""];
}

export function getCertificateOutputs({ region, subjectAlternativeNames }: Values): Values {
  return {
    arn: `arn:aws:acm:${String(region)}:111122223333:certificate/1`,
    domainValidationOptions: (subjectAlternativeNames as string[]).toSorted().map((domainName) => ({
      domainName,
      resourceRecordName: `_token.${domainName}.`,
      resourceRecordValue: `_${domainName}.acm-validations.aws.`,
    })),
  };
}
