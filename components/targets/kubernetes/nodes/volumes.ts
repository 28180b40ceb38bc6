/** The volumes of a node's pod: config, secrets, the mounts of the spec, and scratch space. Pure. */
import type { types } from "@pulumi/kubernetes";
import type { ClusterSpec } from "@quorumkit/schema";
import { backsUpToFolder } from "../../../plan/backups.ts";
import { fileNames, isClustered, isIssued } from "../../../plan/clustered.ts";
import { fileMode } from "../common.ts";
import type { Layout } from "../object.ts";
import { directories } from "../place.ts";
import { configFile, mountedNames, ownJoinToken } from "./config.ts";

/** Name of the volume at the data directory: a claim's for members. */
export const dataVolume = "data";

/** A volume and where it is seen. */
export interface Mounted {
  volume: types.input.core.v1.Volume;
  path: string;
  readOnly: boolean;
}

/** Name of the volume with the backups of a lone member. */
export const backupsVolume = "backups";

/** Whether a volume holds the backups: those of several members go to a bucket (problems.ts). */
export function hasBackupsVolume(spec: ClusterSpec): boolean {
  return spec.members === 1 && backsUpToFolder(spec);
}

/** Volumes of a node's pod but the one with its data. */
export function volumesOf(layout: Layout): Mounted[] {
  const { spec, certificates } = layout;
  const { cold, hot, credentials, tls } = directories;
  const issued = isIssued(spec, certificates === "own");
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

/** `/tmp` in memory. It counts as memory of its container. */
const temporary: Mounted = {
  volume: { name: "tmp", emptyDir: { medium: "Memory", sizeLimit: "64Mi" } },
  path: "/tmp",
  readOnly: false,
};

/** How a container sees volumes. */
export function mountsOf(mounted: readonly Mounted[]): types.input.core.v1.VolumeMount[] {
  return mounted.map(({ volume, path, readOnly: locked }) => ({
    name: volume.name,
    mountPath: path,
    ...(locked ? { readOnly: true } : {}),
  }));
}

function readOnly(path: string, volume: types.input.core.v1.Volume): Mounted {
  return { volume, path, readOnly: true };
}

/** The join token lies beside the other secrets, whoever made it. */
function secretVolume(spec: ClusterSpec): types.input.core.v1.Volume {
  const { joinTokenSecret } = spec.target.kubernetes;
  const token = { key: fileNames.joinToken, path: fileNames.joinToken };
  const items = [{ key: configFile, path: configFile }, ...(ownJoinToken(spec) ? [token] : [])];
  const adopted =
    isClustered(spec) && joinTokenSecret !== undefined ? [{ secret: { name: joinTokenSecret, items: [token] } }] : [];
  return {
    name: "secret",
    projected: {
      defaultMode: fileMode,
      sources: [{ secret: { name: mountedNames.secret(), items } }, ...adopted],
    },
  };
}
