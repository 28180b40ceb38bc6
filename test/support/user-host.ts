/**
 * A user's host: a chroot with only the documented prerequisites, so without Go, a compiler or a tool cache. The download sites
 * resolve to a local server, which has this host's builds under the names that the projects publish.
 */
import { once } from "node:events";
import {
  appendFileSync,
  copyFileSync,
  createReadStream,
  existsSync,
  mkdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:https";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { issueCertificate } from "../../components/provider/security/ca.ts";
import { locatePlugin } from "../../toolchain/installer/locate.mjs";
import { dockerPlugin, kubernetesPlugin } from "../../toolchain/installer/tools.mjs";
import { publish, publishedFiles } from "../../toolchain/testing/published-files.mjs";
import { createTestCa } from "./certificates.ts";
import { run } from "./command.ts";
import { provideUserRoot } from "./debian-root.ts";
import { folderFor } from "./temporary.ts";
import { ensureTools } from "./toolchain.ts";

const sites = ["github.com", "api.github.com", "get.pulumi.com", "dl.k8s.io"];
const caBundle = "/etc/ssl/certs/ca-certificates.crt";

/** The mounts exist only in the command's own namespace. /tmp has the test's files and the Docker daemon's socket. */
const enter = `for path in dev proc sys; do mount --rbind "/$path" "$0/$path"; done
mount --bind /tmp "$0/tmp"
exec /usr/sbin/chroot "$0" env --chdir="$PWD" "$@"`;

export interface UserHost {
  /** Its root file system. */
  root: string;
  /** The folder that the download sites serve, as `<host>/<path>`. */
  site: string;
  /** Precedes a command that runs on the host, in a folder under /tmp. */
  prefix: string[];
  env: NodeJS.ProcessEnv;
}

export async function startUserHost(t: TestContext): Promise<UserHost> {
  const folder = folderFor(t);
  const root = join(folder, "root");
  const site = join(folder, "site");
  mkdirSync(site);
  await run("cp", ["-a", await provideUserRoot(), root]);
  const ca = await createTestCa();
  const { certificate: cert, key } = await issueCertificate(ca, { name: "sites", hosts: sites }, Date.now(), Infinity);
  const server = createServer({ cert, key }, ({ headers, url = "" }, response) => {
    const file = join(site, headers.host ?? "", url);
    if (existsSync(file))
      createReadStream(file).pipe(response.writeHead(200, { "content-length": statSync(file).size }));
    else response.writeHead(404).end();
  });
  // The port is fixed, so each test process has its own loopback address.
  const address = `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;
  await once(server.listen(443, address), "listening");
  t.after(() => server[Symbol.asyncDispose]());
  appendFileSync(join(root, "etc/hosts"), `127.0.0.1 localhost\n${address} ${sites.join(" ")}\n`);
  // npm reaches its registry as this host does.
  copyFileSync("/etc/resolv.conf", join(root, "etc/resolv.conf"));
  writeFileSync(join(root, caBundle), `${readFileSync(caBundle, "utf8")}${ca.certificate}\n`);
  const env = { HOME: folder, PATH: "/usr/local/bin:/usr/bin:/bin", NODE_EXTRA_CA_CERTS: caBundle };
  return { root, site, env, prefix: ["unshare", "--mount", "--propagation", "private", "sh", "-euc", enter, root] };
}

/** Publishes Pulumi, one of its plugins, etcd and Weaviate. */
export async function publishTools({ site }: UserHost, plugin: "docker" | "kubernetes"): Promise<void> {
  const { cli, pluginFolders, programs = [] } = await ensureTools({ needs: [plugin, "etcd", "weaviate"] });
  const folders = [dirname(cli), ...pluginFolders, ...programs.map(({ path }) => dirname(path))];
  const { name, version } = { docker: dockerPlugin, kubernetes: kubernetesPlugin }[plugin];
  const locate = (program: string) =>
    folders.map((folder) => join(folder, program)).find((file) => existsSync(file)) ??
    locatePlugin(program, version) ??
    program;
  for (const file of ["pulumi", "etcd", "weaviate"].flatMap((tool) => publishedFiles[tool] ?? []))
    publish(site, file, locate);
  const archive = `${name}-v${version}-linux-${process.arch === "x64" ? "amd64" : process.arch}.tar.gz`;
  publish(site, ["get.pulumi.com/releases/plugins", archive, `*${name}`, "checksums.txt", "SUM  FILE"], locate);
}
