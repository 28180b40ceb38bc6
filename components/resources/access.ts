/** What a component tells of who gets into its cluster. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { describeOpenings, type Opening, reachedByOthers } from "../plan/access.ts";
import { drawsAdminToken, issuesForClients } from "../plan/credentials.ts";
import { drawnAdminToken, drawnBackupPassword } from "./children.ts";
import type { ClusterCertificates, RandomToken } from "./host/keys.ts";

/** Outputs that every component has. */
export interface AccessOutputs {
  /** The admin token of the API where the spec gives none; secret. */
  adminToken: pulumi.Output<string | undefined>;
  /** The authority of the certificates that the kit issues, in PEM; undefined where clients see none of them. */
  caCertificate: pulumi.Output<string | undefined>;
  /** Who reaches what, what it asks for, and where the admin token is. */
  access: pulumi.Output<string[]>;
  backupPassword: pulumi.Output<string | undefined>;
}

/** As it is for a stack that has the outputs of its component. */
const whereTokenIs = "admin token: pulumi stack output adminToken --show-secrets";

/** Makes them; says in previews and updates what others than this machine reach. */
export function accessOutputs<Plan extends { spec: ClusterSpec }>(
  component: pulumi.ComponentResource,
  plan: pulumi.Output<Plan>,
  keys: { adminToken: RandomToken; backupPassword: RandomToken; certificates?: ClusterCertificates },
  openingsOf: (plan: Plan) => Opening[],
): AccessOutputs {
  return {
    adminToken: drawnAdminToken(plan, keys.adminToken),
    backupPassword: drawnBackupPassword(plan, keys.backupPassword),
    caCertificate: plan.apply(({ spec }) =>
      pulumi.output(issuesForClients(spec) ? keys.certificates?.caCertificate : undefined),
    ),
    access: (plan as pulumi.Output<unknown>).apply((planned) => {
      const openings = openingsOf(planned as Plan);
      const reached = reachedByOthers((planned as Plan).spec, openings);
      if (reached !== undefined) void pulumi.log.info(reached.join("\n"), component);
      return [...describeOpenings(openings), ...(drawsAdminToken((planned as Plan).spec) ? [whereTokenIs] : [])];
    }),
  };
}
