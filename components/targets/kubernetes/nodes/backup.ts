/** The CronJob that requests backups. Pure. */
import type { types } from "@pulumi/kubernetes";
import { apiAddress } from "../../../plan/endpoints.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { commonLabels, serviceHost } from "../../../plan/kubernetes-names.ts";
import {
  restrictedPodSpec,
  containerSecurity,
  planObject,
  getNodesByRole,
  podMetadata,
  pullSecrets,
} from "../common.ts";
import { accountName } from "./objects.ts";
import { configArguments } from "./container.ts";
import { podDependencies } from "./members.ts";
import { toVolumeMounts, planPodVolumes } from "./volumes.ts";

/**
 * Plans a CronJob if backups are enabled. The leader takes backups on the same schedule, and the job's request joins the one
 * in progress. Backups thus continue if the cluster's own scheduler stops, and the job status shows whether they succeed.
 */
export function planBackup(layout: Layout): PlannedObject[] {
  const { spec } = layout;
  const [first] = getNodesByRole(layout, "member");
  if (!spec.backup.enabled || first === undefined) return [];
  const { image, imagePullPolicy } = spec.target.kubernetes;
  const mounted = planPodVolumes(layout);
  // Any ready node accepts the request and has the leader take the backup.
  const url = apiAddress(first.config, serviceHost(spec));
  const job = {
    schedule: spec.backup.schedule,
    timeZone: "Etc/UTC",
    // A backup has no deadline. The next job replaces one that hangs, and joins a backup that is still running.
    concurrencyPolicy: "Replace",
    // A backup that is an hour late is still useful. After a day, the next one is due.
    startingDeadlineSeconds: 3_600,
    successfulJobsHistoryLimit: 3,
    failedJobsHistoryLimit: 3,
    jobTemplate: {
      metadata: { labels: commonLabels(spec, "backup") },
      spec: {
        backoffLimit: 2,
        template: {
          metadata: podMetadata(spec, "backup"),
          spec: {
            restartPolicy: "Never",
            serviceAccountName: accountName(layout),
            ...restrictedPodSpec(spec),
            ...pullSecrets(spec),
            containers: [
              {
                name: "backup",
                image,
                imagePullPolicy,
                // The job authenticates with the admin token from the config, which is generated if none is set.
                args: ["backup-data", ...configArguments(first.id), "--url", url],
                resources: {
                  requests: { cpu: "50m", memory: "96Mi" },
                  limits: { cpu: "500m", memory: "256Mi" },
                },
                securityContext: containerSecurity,
                terminationMessagePolicy: "FallbackToLogsOnError",
                volumeMounts: toVolumeMounts(mounted),
              },
            ],
            volumes: mounted.map(({ volume }) => volume),
          },
        },
      },
    },
  } satisfies types.input.batch.v1.CronJobSpec;
  const head = { key: "backup", kind: "CronJob", component: "backup" } as const;
  return [planObject(layout, { ...head, after: [...podDependencies(layout), "client"] }, { spec: job })];
}
