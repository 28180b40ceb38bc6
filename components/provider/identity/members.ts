/** Finds out, on any target, which data the members of a cluster have, and reaches their deployment records. */
import { join } from "node:path";
import { mapAt } from "@quorumkit/schema";
import {
  type DeploymentRecord,
  markerFile,
  parseMarker,
  parseRecord,
  recordFile,
} from "@quorumkit/schema/internal/identity.ts";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type * as z from "zod";
import { configFileName } from "../../plan/systemd-unit.ts";
import type { memberStorageSchema } from "../../resources/host/inputs/backup.ts";
import { runDocker } from "../docker/docker-cli.ts";
import { connectKubernetes } from "../kubernetes/connection.ts";
import { withForwards } from "../kubernetes/members.ts";
import { corePath } from "../kubernetes/objects.ts";
import { unlessForbidden } from "../kubernetes/requests.ts";
import { fetchReadiness, type ReadyResponse } from "../node/ready.ts";
import { fetchRemoteReadiness } from "../unit/remote-http.ts";
import { type HostFiles, localFiles, remoteFiles, stateFiles } from "./host-files.ts";

export type MemberStorage = z.output<typeof memberStorageSchema>;

export interface MemberFacts {
  id: string;
  /** `unknown`: its volume exists, but only a running member can say what is in it. */
  data: "some" | "none" | "unknown";
  /** Whose data it is. Undefined if the data is not marked, or cannot be read from here. */
  identity?: string | undefined;
  /** The record of the deployment that last used the data, if that is in another directory and has not been destroyed. */
  otherRecord?: DeploymentRecord | undefined;
  /** Whether its config file exists, so that it was deployed and not destroyed. */
  isInstalled?: boolean;
  response?: ReadyResponse | undefined;
}

export interface RecordFile {
  location: string;
  /** The member's config directory, if the record is a file. */
  directory?: string;
  read: () => Promise<string | undefined>;
  write: (text: string) => Promise<void>;
  remove: () => Promise<void>;
}

export interface Members {
  /** Where the data is expected, for messages and for comparison. */
  locations: string[];
  /** @throws Error if a host, Docker or Kubernetes cannot be queried */
  inspect: () => Promise<MemberFacts[]>;
  records: RecordFile[];
}

/** Contacts nothing yet. Tests replace it. */
export type OpenMembers = (storage: MemberStorage, signal: AbortSignal) => Members;

/** Left by a member that stopped without any data (node-runtime/backup/restore/empty-store.ts). */
const emptyMarker = "empty.json";
const probeTimeoutMs = 2_000;

export const openMembers: OpenMembers = (storage, signal) => {
  const { kubernetes, docker } = storage;
  if (kubernetes !== undefined) return openPods(kubernetes, signal);
  const all = storage.ids.map((id, index) => {
    const ssh = storage.hosts?.[index] ?? storage.ssh;
    const address = storage.addresses[index] ?? "";
    return {
      id,
      files: ssh === undefined ? localFiles : remoteFiles(ssh, signal),
      configDirectory: storage.configDirectories[index] ?? "",
      /** A directory or a Docker volume. */
      data: (docker?.volumes ?? storage.directories)[index] ?? "",
      probe: () =>
        ssh === undefined
          ? fetchReadiness(address, probeTimeoutMs, signal)
          : fetchRemoteReadiness(ssh, address, probeTimeoutMs, { signal }),
    };
  });
  const sites = all.filter(({ id }) => !storage.away?.includes(id));
  return {
    locations: all.map(({ files, data }) => (docker === undefined ? files.describe(data) : `volume ${data}`)),
    inspect: () =>
      docker === undefined ? Promise.all(sites.map(inspectDirectory)) : inspectVolumes(docker.host, sites),
    records: sites.map(({ files, configDirectory }) => {
      const path = join(configDirectory, recordFile);
      return {
        location: files.describe(path),
        directory: configDirectory,
        read: () => files.read(path),
        write: (text) => files.write(path, text),
        remove: () => files.remove(path),
      };
    }),
  };
};

interface Site {
  id: string;
  files: HostFiles;
  configDirectory: string;
  data: string;
  probe: () => Promise<ReadyResponse | undefined>;
}

async function inspectDirectory({ id, files, configDirectory, data, probe }: Site): Promise<MemberFacts> {
  const configFile = join(configDirectory, configFileName);
  const found = await files.find([configFile, ...[...stateFiles, emptyMarker].map((name) => join(data, name))]);
  const has = (name: string): boolean => found.includes(join(data, name));
  const isInstalled = found.includes(configFile);
  const reported = { ...describeResponse(id, isInstalled ? await probe() : undefined), isInstalled };
  if (!stateFiles.some(has) || has(emptyMarker)) return withoutStorage(reported);
  const markerPath = join(data, markerFile);
  const text = await files.read(markerPath);
  // A removed member has deleted its marker, and keeps only the record of its removal.
  if (text === undefined && isRemoved(await files.read(join(data, "member.json")))) return withoutStorage(reported);
  const marker = text === undefined ? undefined : parseMarker(text, files.describe(markerPath));
  const otherRecord = await readOtherRecord(files, marker?.record, join(configDirectory, recordFile));
  return { ...reported, data: "some", identity: marker?.identity, otherRecord };
}

async function readOtherRecord(
  files: HostFiles,
  path: string | undefined,
  ownPath: string,
): Promise<DeploymentRecord | undefined> {
  if (path === undefined || path === ownPath) return undefined;
  const text = await files.read(path);
  return text === undefined ? undefined : parseRecord(text, files.describe(path));
}

function isRemoved(memberRecord = ""): boolean {
  return typeof mapAt(parseJson(memberRecord))["removed_at"] === "string";
}

async function inspectVolumes(dockerHost: string, sites: readonly Site[]): Promise<MemberFacts[]> {
  const { code, stdout, stderr } = await runDocker(dockerHost, ["volume", "ls", "--quiet"]);
  if (code !== 0) throw new Error(stderr.trim());
  const volumes = stdout.split("\n");
  return Promise.all(
    sites.map(async ({ id, files, configDirectory, data, probe }): Promise<MemberFacts> => {
      const isInstalled = (await files.find([join(configDirectory, configFileName)])).length > 0;
      const reported = { ...describeResponse(id, isInstalled ? await probe() : undefined), isInstalled };
      return volumes.includes(data) ? reported : withoutStorage(reported);
    }),
  );
}

function openPods(storage: NonNullable<MemberStorage["kubernetes"]>, signal: AbortSignal): Members {
  const { connection, namespace, members, record } = storage;
  const connect = () => connectKubernetes(connection);
  const inspect = async (): Promise<MemberFacts[]> => {
    const client = await connect();
    const inspectPod = async (member: (typeof members)[number]): Promise<MemberFacts> => {
      const { id } = member;
      const claim = corePath(namespace, "persistentvolumeclaims", `data-${id}`);
      const [isAbsent, reported] = await Promise.all([
        unlessForbidden(async () => (await client.get(claim, signal)) === undefined),
        withForwards(client, namespace, [{ ...member, checksum: "" }], async ([node]) =>
          describeResponse(id, await fetchReadiness(node?.address ?? "", probeTimeoutMs, signal)),
        ),
      ]);
      return isAbsent === true ? withoutStorage(reported) : reported;
    };
    return Promise.all(members.map(inspectPod));
  };
  const toRecordFile = ({ name, labels }: NonNullable<typeof record>): RecordFile => {
    const path = corePath(namespace, "configmaps", name);
    return {
      location: `ConfigMap ${namespace}/${name}`,
      async read() {
        const found = await (await connect()).get(path, signal);
        const text = mapAt(found, "data")[recordFile];
        return typeof text === "string" ? text : undefined;
      },
      async write(text) {
        const manifest = {
          apiVersion: "v1",
          kind: "ConfigMap",
          metadata: { name, labels },
          data: { [recordFile]: text },
        };
        await (await connect()).apply(path, manifest, "quorumkit", signal);
      },
      remove: async () => (await connect()).remove(path, undefined, signal),
    };
  };
  return {
    locations: members.map(({ id }) => `PersistentVolumeClaim ${namespace}/data-${id}`),
    inspect,
    records: record === undefined ? [] : [toRecordFile(record)],
  };
}

/** A ready member has its data elsewhere, such as in a unit's private /tmp or in a volume that an override has added. */
function withoutStorage(reported: MemberFacts): MemberFacts {
  return { ...reported, data: reported.response?.ready === true ? "some" : "none" };
}

/** Earlier releases report nothing about their data, but have some if they are ready. */
function describeResponse(id: string, response: ReadyResponse | undefined): MemberFacts {
  if (response?.nodeId !== id) return { id, data: "unknown" };
  const { data, ready } = response;
  if (data === undefined) return { id, data: ready ? "some" : "unknown", response };
  return { id, data: data.status === "missing" ? "none" : "some", identity: data.identity, response };
}
