/** The volumes of a node's pod: config, secrets, the mounts of the spec, and scratch space. Pure. */
import type { types } from "@pulumi/kubernetes";
import type { ClusterSpec } from "@quorumkit/schema";
import { backsUpToFolder } from "../../../plan/backups.ts";
import { fileNames, isClustered, issuesNodeCertificates } from "../../../plan/clustered.ts";
import { fileMode } from "../common.ts";
import type { Layout } from "../object.ts";
import { directories } from "../placement.ts";
import { configFile, mountedNames, generatesJoinToken } from "./config.ts";

/** Name of the data volume, which is a claim for members. */
export const dataVolume = "data";

export interface MountedVolume {
  volume: types.input.core.v1.Volume;
  path: string;
  readOnly: boolean;
}

export const backupsVolume = "backups";

/** Only a single member backs up to a volume. Several members need a bucket (problems.ts). */
export function hasBackupsVolume(spec: ClusterSpec): boolean {
  return spec.members === 1 && backsUpToFolder(spec);
}

/** Returns the volumes of a node's pod, except the data volume. */
export function planPodVolumes(layout: Layout): MountedVolume[] {
  const { spec, certificates } = layout;
  const { cold, hot, credentials, tls } = directories;
  const issued = issuesNodeCertificates(spec, certificates === "own");
  return [
    readOnly(cold, { name: "cold", configMap: { name: mountedNames.cold(layout), defaultMode: fileMode } }),
    readOnly(directories.secret, secretVolume(spec)),
    readOnly(hot, { name: "hot", configMap: { name: mountedNames.hot(layout), defaultMode: fileMode } }),
    readOnly(credentials, {
      name: "credentials",
      secret: { secretName: mountedNames.credentials(layout), defaultMode: fileMode },
    }),
    ...(issued
      ? [readOnly(tls, { name: "tls", secret: { secretName: mountedNames.tls(layout), defaultMode: fileMode } })]
      : []),
    ...spec.target.kubernetes.mounts.map(({ directory, secret, configMap }, index) =>
      readOnly(directory, {
        name: `mount-${index + 1}`,
        ...(secret === undefined ? {} : { secret: { secretName: secret, defaultMode: fileMode } }),
        ...(configMap === undefined ? {} : { configMap: { name: configMap, defaultMode: fileMode } }),
      }),
    ),
    temporary,
  ];
}

/** An in-memory `/tmp`, which counts towards the container's memory. */
const temporary: MountedVolume = {
  volume: { name: "tmp", emptyDir: { medium: "Memory", sizeLimit: "64Mi" } },
  path: "/tmp",
  readOnly: false,
};

export function toVolumeMounts(mounted: readonly MountedVolume[]): types.input.core.v1.VolumeMount[] {
  return mounted.map(({ volume, path, readOnly: locked }) => ({
    name: volume.name,
    mountPath: path,
    ...(locked ? { readOnly: true } : {}),
  }));
}

function readOnly(path: string, volume: types.input.core.v1.Volume): MountedVolume {
  return { volume, path, readOnly: true };
}

/** The join token is next to the other secrets, whether it is generated or adopted. The deployment record must be next to a config file. */
function secretVolume(spec: ClusterSpec): types.input.core.v1.Volume {
  const { joinTokenSecret } = spec.target.kubernetes;
  const token = { key: fileNames.joinToken, path: fileNames.joinToken };
  const items = [{ key: configFile, path: configFile }, ...(generatesJoinToken(spec) ? [token] : [])];
  const adopted =
    isClustered(spec) && joinTokenSecret !== undefined ? [{ secret: { name: joinTokenSecret, items: [token] } }] : [];
  const record = { configMap: { name: mountedNames.record({ spec }), optional: true } };
  return {
    name: "secret",
    projected: {
      defaultMode: fileMode,
      sources: [{ secret: { name: mountedNames.secret(), items } }, ...adopted, record],
    },
  };
}
