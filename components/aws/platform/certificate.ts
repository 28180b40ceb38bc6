/** The ACM certificate of a region's public endpoint. */
import { Certificate } from "@pulumi/aws/acm/certificate.js";
import { CertificateValidation } from "@pulumi/aws/acm/certificateValidation.js";
import { Record as DnsRecord } from "@pulumi/aws/route53/record.js";
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec, Region } from "@quorumkit/schema";
import { clientNames } from "../../plan/credentials.ts";
import { awsAnnotationPrefix as aws } from "../../plan/regions/clouds.ts";
import { regionHosts } from "../../plan/regions/hosts.ts";
import { knownOrUndefined, resolveOutput } from "../../resources/outputs.ts";
import { createChild, withoutOverrides } from "../children.ts";
import { tags } from "../tags.ts";
import { getPlatformSettings, type Handoff } from "./handoff.ts";

/** Creates the certificate if the region needs one, and waits until it is issued. */
export async function requestCertificate(
  name: string,
  {
    spec,
    region,
    handoff: { hostedZone },
    isNew,
  }: { spec: ClusterSpec; region: Region; handoff: Handoff; isNew: boolean },
  opts: pulumi.ComponentResourceOptions,
): Promise<{ annotations?: Record<string, string>; resources: pulumi.Resource[] }> {
  if (spec.regions.dns?.certificate !== "acm" || region.role === "witness") return { resources: [] };
  const hosts = [...new Set([...regionHosts(spec.regions), ...clientNames(spec)])];
  const args = { region: getPlatformSettings(spec, region).region, zoneId: hostedZone.id, hosts };
  const certificate = new EndpointCertificate(`${name}-endpoint`, args, opts);
  if (isNew)
    void pulumi.log.info(
      `ACM issues the certificate once NS records delegate ${hostedZone.name} to Route 53`,
      certificate,
    );
  return { annotations: await certificate.getAnnotations(spec), resources: [certificate] };
}

/** A certificate that is validated by DNS. ACM renews it for as long as the validation records exist. */
class EndpointCertificate extends pulumi.ComponentResource {
  /** Resolves once the certificate is issued. */
  readonly arn: pulumi.Output<string>;

  constructor(
    name: string,
    { region, zoneId, hosts }: { region: string; zoneId: string; hosts: string[] },
    opts: pulumi.ComponentResourceOptions,
  ) {
    super("quorumkit:aws:EndpointCertificate", name, {}, opts);
    const parent = withoutOverrides(this, name);
    const certificate = createChild(parent, Certificate, ["certificate"], {
      region,
      domainName: hosts[0] ?? "",
      subjectAlternativeNames: hosts,
      validationMethod: "DNS",
      tags,
    });
    const records = hosts.map((host) => {
      const { resourceRecordName, resourceRecordValue } = certificate.domainValidationOptions.apply((options) => {
        const option = options.find(({ domainName }) => domainName === host);
        if (option === undefined) throw new pulumi.RunError(`ACM returned no validation record for ${host}`);
        return option;
      });
      const record = { zoneId, name: resourceRecordName, type: "CNAME", ttl: 300, records: [resourceRecordValue] };
      // A name has one record for the whole account, so the other regions need it to renew their certificates.
      return createChild(
        parent,
        DnsRecord,
        ["validation-record", host],
        { ...record, allowOverwrite: true },
        { retainOnDelete: true },
      );
    });
    const validation = { region, certificateArn: certificate.arn };
    this.arn = createChild(parent, CertificateValidation, ["validation"], validation, {
      dependsOn: records,
    }).certificateArn;
    this.registerOutputs({ arn: this.arn });
  }

  /** Waits for the certificate, and returns the Service annotations with which the NLB presents it and re-encrypts to nginx. */
  async getAnnotations({ loadBalancer: { httpsPort, http2, tls } }: ClusterSpec): Promise<Record<string, string>> {
    // An unknown annotation would make the Service's name unknown too, and the preview would replace the load balancer.
    const arn =
      (await resolveOutput(knownOrUndefined(this.arn))) ??
      (pulumi.runtime.isDryRun() ? "(known after the update)" : undefined);
    if (arn === undefined)
      throw new pulumi.RunError("the ACM certificate was not issued. Fix: run pulumi up without --target");
    return {
      [`${aws}ssl-cert`]: arn,
      [`${aws}ssl-ports`]: String(httpsPort),
      [`${aws}ssl-negotiation-policy`]: `ELBSecurityPolicy-TLS13-${tls.minVersion === "TLSv1.3" ? "1-3" : "1-2"}-2021-06`,
      [`${aws}backend-protocol`]: "ssl",
      ...(http2 && { [`${aws}alpn-policy`]: "HTTP2Preferred" }),
    };
  }
}
