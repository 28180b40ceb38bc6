/** Queries a Docker engine before anything is created on it. */
import { dockerEndpoint, runDocker } from "./docker-cli.ts";

export interface ExistingContainer {
  name: string;
  running: boolean;
  labels: Readonly<Record<string, string>>;
  /** Its published host ports. */
  ports: readonly { address: string; port: number }[];
  /** Its bind-mounted host paths, keyed by the path in the container. */
  hostPaths?: Readonly<Record<string, string>>;
}

/** The Docker engine operations. Tests replace them. */
export interface Engine {
  /** Returns the engine's error message if it cannot be used, otherwise undefined. */
  checkConnection: (dockerHost: string) => Promise<string | undefined>;
  /** Returns the oldest API version that the engine accepts, for example `1.44`. */
  getMinApiVersion: (dockerHost: string) => Promise<string>;
  containers: (dockerHost: string) => Promise<ExistingContainer[]>;
  /** Returns a network's subnets, or undefined if it does not exist. */
  subnets: (dockerHost: string, network: string) => Promise<string[] | undefined>;
  /** Returns an image's ID, or undefined if it is absent. The ID changes if the image is rebuilt or pulled again. */
  imageId: (dockerHost: string, image: string) => Promise<string | undefined>;
  /** Returns the error message if the pull fails, otherwise undefined. */
  pull: (dockerHost: string, image: string) => Promise<string | undefined>;
  /** Returns the endpoint of a context (default: that of this user's docker command), or undefined if it does not exist. */
  endpoint: (context?: string) => Promise<string | undefined>;
}

/** In milliseconds. Allows for a 1 GB image over a slow connection. */
const pullTimeout = 20 * 60_000;

export const engine: Engine = {
  checkConnection: (dockerHost) => tryDocker(dockerHost, ["version", "--format", "{{.Server.Version}}"], 15_000),

  getMinApiVersion: async (dockerHost) =>
    (await runDockerOrThrow(dockerHost, ["version", "--format", "{{.Server.MinAPIVersion}}"])).trim(),

  async containers(dockerHost) {
    const listed = await runDockerOrThrow(dockerHost, ["ps", "--all", "--quiet", "--no-trunc"]);
    const ids = listed.split("\n").filter((id) => id !== "");
    if (ids.length === 0) return [];
    // A container removed in the meantime is omitted from the output and causes exit code 1.
    const { code, stdout, stderr } = await runDocker(dockerHost, ["inspect", "--type", "container", ...ids]);
    if (code !== 0 && !/no such (?:container|object)/i.test(lastLine(stderr))) {
      throw new Error(`docker inspect on ${dockerHost}: ${lastLine(stderr)}`);
    }
    return parseContainers(stdout);
  },

  async subnets(dockerHost, network) {
    const format = "{{range .IPAM.Config}}{{.Subnet}} {{end}}";
    const { code, stdout, stderr } = await runDocker(dockerHost, ["network", "inspect", "--format", format, network]);
    if (code === 0) return stdout.trim().split(" ");
    if (/no such network|network .*not found/i.test(stderr)) return undefined;
    throw new Error(`docker network inspect ${network} on ${dockerHost}: ${lastLine(stderr)}`);
  },

  async imageId(dockerHost, image) {
    const { code, stdout, stderr } = await runDocker(dockerHost, ["image", "inspect", "--format", "{{.Id}}", image]);
    if (code === 0) return stdout.trim();
    if (/no such image/i.test(stderr)) return undefined;
    throw new Error(`docker image inspect ${image} on ${dockerHost}: ${lastLine(stderr)}`);
  },

  pull: (dockerHost, image) => tryDocker(dockerHost, ["pull", "--quiet", image], pullTimeout),

  endpoint: dockerEndpoint,
};

/** Parses the output of `docker inspect`. */
export function parseContainers(text: string): ExistingContainer[] {
  return (JSON.parse(text) as InspectOutput[]).map(
    ({ Name: name, State: state, Config: config, HostConfig: host, Mounts: mounts }) => ({
      name: name.replace(/^\//, ""),
      running: state.Running,
      labels: config.Labels ?? {},
      ports: Object.values(host.PortBindings ?? {})
        .flatMap((bindings) => bindings ?? [])
        .map(({ HostIp: address, HostPort: port }) => ({
          address: address === "" ? "0.0.0.0" : address,
          port: Number(port),
        })),
      hostPaths: Object.fromEntries(
        (mounts ?? [])
          .filter(({ Type: type }) => type === "bind")
          .map(({ Source: source, Destination: path }) => [path, source]),
      ),
    }),
  );
}

interface InspectOutput {
  Name: string;
  State: { Running: boolean };
  Config: { Labels: Record<string, string> | null };
  HostConfig: { PortBindings: Record<string, { HostIp: string; HostPort: string }[] | null> | null };
  Mounts?: { Type: string; Source: string; Destination: string }[] | null;
}

async function runDockerOrThrow(dockerHost: string, args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runDocker(dockerHost, args);
  if (code !== 0) throw new Error(`docker ${args.join(" ")} on ${dockerHost}: ${lastLine(stderr)}`);
  return stdout;
}

/** Returns the error message if the command fails. */
function tryDocker(dockerHost: string, args: string[], timeout: number): Promise<string | undefined> {
  return runDocker(dockerHost, args, timeout).then(
    ({ code, stderr }) => (code === 0 ? undefined : lastLine(stderr)),
    (error: unknown) => (error as Error).message,
  );
}

function lastLine(text: string): string {
  return text.trim().split("\n").at(-1) ?? "";
}

/** The label that names a container's stack, as `<project>/<stack>`. */
export const stackLabel = "quorumkit.stack";
