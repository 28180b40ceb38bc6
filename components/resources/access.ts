/** Component outputs that describe access to the cluster. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { describeListeners, type Listener, describeExposure } from "../plan/access.ts";
import { generatesAdminToken, issuesClientFacingCertificate } from "../plan/credentials.ts";
import { drawnAdminToken, drawnBackupPassword } from "./children.ts";
import type { ClusterCertificates, RandomToken } from "./host/keys.ts";

/** Outputs that every component has. */
export interface AccessOutputs {
  /** The generated admin token, if the spec sets none. Secret. */
  adminToken: pulumi.Output<string | undefined>;
  /** The kit's CA certificate in PEM format. Undefined if clients see no certificate that the kit issued. */
  caCertificate: pulumi.Output<string | undefined>;
  /** The exposed ports, their required authentication, and how to get the admin token. */
  access: pulumi.Output<string[]>;
  backupPassword: pulumi.Output<string | undefined>;
}

/** Assumes that the stack exports the component's outputs. */
const whereTokenIs = "admin token: pulumi stack output adminToken --show-secrets";

/** Creates the outputs. In previews and updates, logs the ports that other hosts can reach. */
export function accessOutputs<Plan extends { spec: ClusterSpec }>(
  component: pulumi.ComponentResource,
  plan: pulumi.Output<Plan>,
  keys: { adminToken: RandomToken; backupPassword: RandomToken; certificates?: ClusterCertificates },
  openingsOf: (plan: Plan) => Listener[],
): AccessOutputs {
  return {
    adminToken: drawnAdminToken(plan, keys.adminToken),
    backupPassword: drawnBackupPassword(plan, keys.backupPassword),
    caCertificate: plan.apply(({ spec }) =>
      pulumi.output(issuesClientFacingCertificate(spec) ? keys.certificates?.caCertificate : undefined),
    ),
    access: (plan as pulumi.Output<unknown>).apply((planned) => {
      const openings = openingsOf(planned as Plan);
      const reached = describeExposure((planned as Plan).spec, openings);
      if (reached !== undefined) void pulumi.log.info(reached.join("\n"), component);
      return [...describeListeners(openings), ...(generatesAdminToken((planned as Plan).spec) ? [whereTokenIs] : [])];
    }),
  };
}
