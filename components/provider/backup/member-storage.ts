/** Checks, on any target, whether the members of a cluster have data and what running members report. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { shellQuote } from "@quorumkit/schema";
import * as z from "zod";
import { memberStorageSchema } from "../../resources/host/inputs/backup.ts";
import { runDocker } from "../docker/docker-cli.ts";
import { connectKubernetes } from "../kubernetes/connection.ts";
import { withForwards } from "../kubernetes/members.ts";
import { corePath } from "../kubernetes/objects.ts";
import { fetchReadiness, type ReadyResponse } from "../node/ready.ts";
import { fetchRemoteReadiness } from "../unit/remote-http.ts";
import { runRemoteOrThrow } from "../unit/ssh.ts";

export type MemberStorage = z.output<typeof memberStorageSchema>;

export interface MembersState {
  /** For volumes, this only means that a volume exists. */
  hasData: boolean;
  /** The readiness reasons of the members that are ready. */
  reasons: string[];
}

/** Files in the data directory of a member that has started (see node-runtime/backup/restore). */
export const stateFiles = ["store/store.sqlite", "formation.json", "member.json"];
/** Left by a member that stopped without any data (node-runtime/backup/restore/empty-store.ts). */
const emptyMarker = "empty.json";
const probeTimeoutMs = 2_000;

/** @throws Error if the host, Docker or Kubernetes cannot be queried */
export async function inspectMembers(storage: MemberStorage, signal: AbortSignal): Promise<MembersState> {
  const { hosts, directories, addresses } = storage;
  if (hosts !== undefined) {
    const inspect = (ssh: (typeof hosts)[number], index: number) =>
      inspectMembers(
        { ssh, directories: directories.slice(index, index + 1), addresses: addresses.slice(index, index + 1) },
        signal,
      );
    const states = await Promise.all(hosts.map(inspect));
    return { hasData: states.some((state) => state.hasData), reasons: states.flatMap(({ reasons }) => reasons) };
  }
  if (!(await hasData(storage, signal))) return { hasData: false, reasons: [] };
  const responses = await probeReadiness(storage, signal);
  return {
    hasData: true,
    reasons: responses.flatMap((response) => (response?.ready === true ? response.reasons : [])),
  };
}

async function hasData({ directories, ssh, docker, kubernetes }: MemberStorage, signal: AbortSignal): Promise<boolean> {
  if (kubernetes !== undefined) {
    const { get } = await connectKubernetes(kubernetes.connection);
    const paths = kubernetes.members.map(({ id }) =>
      corePath(kubernetes.namespace, "persistentvolumeclaims", `data-${id}`),
    );
    return (await Promise.all(paths.map((path) => get(path, signal)))).some((claim) => claim !== undefined);
  }
  if (docker !== undefined) {
    const { code, stdout, stderr } = await runDocker(docker.host, ["volume", "ls", "--quiet"]);
    if (code !== 0) throw new Error(stderr.trim());
    return stdout.split("\n").some((volume) => docker.volumes.includes(volume));
  }
  const paths = directories.flatMap((directory) => [...stateFiles, emptyMarker].map((name) => join(directory, name)));
  const script = `for path in ${paths.map(shellQuote).join(" ")}; do if [ -e "$path" ]; then echo "$path"; fi; done`;
  const found =
    ssh === undefined
      ? paths.filter((path) => existsSync(path))
      : (await runRemoteOrThrow(ssh, "inspecting the data directory", script, undefined, signal)).split("\n");
  return directories.some((directory) => {
    const has = (name: string): boolean => found.includes(join(directory, name));
    return stateFiles.some(has) && !has(emptyMarker);
  });
}

async function probeReadiness(
  { ssh, kubernetes, addresses }: MemberStorage,
  signal: AbortSignal,
): Promise<(ReadyResponse | undefined)[]> {
  const probeAll = (urls: readonly string[]) =>
    Promise.all(urls.map((url) => fetchReadiness(url, probeTimeoutMs, signal)));
  if (ssh !== undefined)
    return Promise.all(addresses.map((url) => fetchRemoteReadiness(ssh, url, probeTimeoutMs, { signal })));
  if (kubernetes === undefined) return probeAll(addresses);
  const { connection, namespace } = kubernetes;
  const members = kubernetes.members.map((member) => ({ ...member, checksum: "" }));
  return withForwards(await connectKubernetes(connection), namespace, members, (nodes) =>
    probeAll(nodes.map(({ address }) => address)),
  );
}
