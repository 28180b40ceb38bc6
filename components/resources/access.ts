/** Component outputs that describe access to the cluster. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { describeListeners, type Listener, describeExposure } from "../plan/access.ts";
import { generatesAdminToken, clientsTrustKitCa } from "../plan/credentials.ts";
import { generatedAdminToken, generatedBackupPassword } from "./children.ts";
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
const adminTokenHint = "admin token: pulumi stack output adminToken --show-secrets";

/** Creates the outputs. In previews and updates, logs the ports that other hosts can reach. */
export function accessOutputs<Plan extends { spec: ClusterSpec }>(
  component: pulumi.ComponentResource,
  plan: pulumi.Output<Plan>,
  keys: { adminToken: RandomToken; backupPassword: RandomToken; certificates?: ClusterCertificates },
  getListeners: (plan: Plan) => Listener[],
): AccessOutputs {
  return {
    adminToken: generatedAdminToken(plan, keys.adminToken),
    backupPassword: generatedBackupPassword(plan, keys.backupPassword),
    caCertificate: plan.apply(({ spec }) =>
      pulumi.output(clientsTrustKitCa(spec) ? keys.certificates?.caCertificate : undefined),
    ),
    access: (plan as pulumi.Output<unknown>).apply((planned) => {
      const listeners = getListeners(planned as Plan);
      const exposure = describeExposure((planned as Plan).spec, listeners);
      if (exposure !== undefined) void pulumi.log.info(exposure.join("\n"), component);
      return [
        ...describeListeners(listeners),
        ...(generatesAdminToken((planned as Plan).spec) ? [adminTokenHint] : []),
      ];
    }),
  };
}
