/** Runs containerd on a host of a test cluster, and builds single-binary images for its pods. */
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { run } from "../command.ts";
import { until } from "../until.ts";
import { type SimulatedHost, tail } from "./simulated-host.ts";

/** The image of toolchain/testing/go/pod: the sandbox (pause) image of every pod, which tests can also run directly. */
export const podImage = "docker.io/quorumkit-test/pod:1";

/**
 * Writes a single-binary image in `docker save` format. It runs as user `nobody`.
 * @returns the file
 */
export async function writeProgramImage(folder: string, name: string, program: string): Promise<string> {
  const content = join(folder, "content");
  const image = join(folder, "image");
  mkdirSync(content, { recursive: true });
  mkdirSync(image, { recursive: true });
  const layer = join(image, "layer.tar");
  const owned = ["--owner=0", "--group=0", "--mtime=@0"];
  const path = basename(program);
  await run("tar", [...owned, `--directory=${program.slice(0, -path.length)}`, "-cf", layer, path]);
  const digest = createHash("sha256").update(readFileSync(layer)).digest("hex");
  const config = JSON.stringify({
    architecture: process.arch === "arm64" ? "arm64" : "amd64",
    os: "linux",
    config: { Entrypoint: [`/${path}`], User: "65534:65534" },
    rootfs: { type: "layers", diff_ids: [`sha256:${digest}`] },
    history: [{ created_by: "quorumkit" }],
  });
  const configFile = `${createHash("sha256").update(config).digest("hex")}.json`;
  writeFileSync(join(image, configFile), config);
  const manifest = [{ Config: configFile, RepoTags: [name], Layers: ["layer.tar"] }];
  writeFileSync(join(image, "manifest.json"), JSON.stringify(manifest));
  const file = join(folder, "image.tar");
  await run("tar", [...owned, `--directory=${image}`, "-cf", file, "manifest.json", configFile, "layer.tar"]);
  return file;
}

/** In ms. */
const startTimeout = 180_000;

/** The path on its own host. */
export const containerdSocket = "/run/containerd/containerd.sock";

interface ContainerdOptions {
  /** Its data directory. */
  data: string;
  /** The pod CIDR. Without one it runs no pods. */
  pods?: string;
}

/** Starts containerd and waits until it responds. */
export async function startContainerd(machine: SimulatedHost, { data, pods }: ContainerdOptions): Promise<void> {
  const config = join(machine.folder, "containerd.toml");
  const networks = join(machine.folder, "networks");
  mkdirSync(networks, { recursive: true });
  writeFileSync(config, configText(data, networks, registriesFolder(machine)));
  if (pods !== undefined) writeFileSync(join(networks, "10-pods.conflist"), JSON.stringify(podNetwork(pods)));
  const program = machine.launch("containerd", ["containerd", "--config", config]);
  try {
    await until("containerd answers", startTimeout, async () => {
      if (program.hasEnded()) return false;
      return (await machine.tryRun(["ctr", "--address", containerdSocket, "version"])).code === 0 || undefined;
    });
  } catch (error) {
    throw new Error(`containerd says:\n${tail(program.log)}`, { cause: error });
  }
  if (program.hasEnded()) throw new Error(`containerd ended; it said:\n${tail(program.log)}`);
}

/** Imports a `docker save` archive. */
export async function importImages(machine: SimulatedHost, file: string): Promise<void> {
  await machine.run(["ctr", "--address", containerdSocket, "--namespace", "k8s.io", "images", "import", file]);
}

/** containerd's `config_path`, which is `/etc/containerd/certs.d` on a real host. */
export function registriesFolder(machine: SimulatedHost): string {
  return join(machine.folder, "registries");
}

/** Lets the host pull from a registry over plain HTTP. */
export function allowRegistry(machine: SimulatedHost, host: string): void {
  const folder = join(registriesFolder(machine), host);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "hosts.toml"), `[host."http://${host}"]\n`);
}

/** Adds a tag to an image, to simulate a new release. */
export async function tagImage(machine: SimulatedHost, image: string, name: string): Promise<void> {
  const qualified = [image, name].map((each) => (/^[^/]+\.[^/]+\//.test(each) ? each : `docker.io/${each}`));
  await machine.run(["ctr", "--address", containerdSocket, "--namespace", "k8s.io", "images", "tag", ...qualified]);
}

function configText(data: string, networks: string, registries: string): string {
  return `version = 2
root = "${data}"
state = "/run/containerd"
[grpc]
  address = "${containerdSocket}"
[plugins."io.containerd.grpc.v1.cri"]
  restrict_oom_score_adj = true
  sandbox_image = "${podImage}"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "${networks}"
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "${registries}"
`;
}

/** No masquerading: NetworkPolicies on other hosts need the pod's own address. */
function podNetwork(subnet: string): object {
  const ipam = { type: "host-local", ranges: [[{ subnet }]], routes: [{ dst: "0.0.0.0/0" }] };
  const bridge = { type: "bridge", bridge: "pods", isGateway: true, ipMasq: false, hairpinMode: true, ipam };
  const ports = { type: "portmap", capabilities: { portMappings: true } };
  return { cniVersion: "0.4.0", name: "pods", plugins: [bridge, ports] };
}
