/**
 * The files that each project's release workflow publishes, for servers that stand in for the download sites. They are written
 * from the workflows that the tools cite, and deliberately share no code with the installer.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import process from "node:process";

const [go, uname, goreleaser] = process.arch === "x64" ? ["amd64", "x86_64", "x86_64"] : ["arm64", "aarch64", "arm64"];
const github = (/** @type {string} */ repository, /** @type {string} */ tag) =>
  `github.com/${repository}/releases/download/${tag}`;

/**
 * @typedef {[base: string, file: string, content: string, checksums: string, line: string]} Published `content` lists the
 * paths in the archive, where `*` marks an executable. A bare executable has only its name, after `=`
 * @type {Record<string, Published[]>}
 */
export const publishedFiles = {
  pulumi: [
    [
      "get.pulumi.com/releases/sdk",
      `pulumi-v3.259.0-linux-${process.arch}.tar.gz`,
      "*pulumi/pulumi *pulumi/pulumi-language-nodejs",
      "pulumi-3.259.0-checksums.txt",
      "SUM  FILE",
    ],
  ],
  etcd: [
    [
      github("etcd-io/etcd", "v3.6.17"),
      `etcd-v3.6.17-linux-${go}.tar.gz`,
      "*STEM/etcd *STEM/etcdctl *STEM/etcdutl STEM/README.md STEM/Documentation/README.md",
      "SHA256SUMS",
      "SUM  FILE",
    ],
  ],
  weaviate: [
    [
      github("weaviate/weaviate", "v1.39.16"),
      `weaviate-v1.39.16-linux-${go}.tar.gz`,
      "*weaviate LICENSE README.md",
      "FILE.sha256",
      "SUM",
    ],
  ],
  ollama: [
    [
      github("ollama/ollama", "v0.24.0"),
      `ollama-linux-${go}.tar.zst`,
      "*bin/ollama lib/ollama/libggml-base.so",
      "sha256sum.txt",
      "SUM  ./FILE",
    ],
  ],
  crane: [
    [
      github("google/go-containerregistry", "v0.21.6"),
      `go-containerregistry_Linux_${goreleaser}.tar.gz`,
      "*crane LICENSE README.md",
      "checksums.txt",
      "SUM  FILE",
    ],
  ],
  "docker-compose": [
    [
      github("docker/compose", "v2.40.0"),
      `docker-compose-linux-${uname}`,
      "=docker-compose",
      "FILE.sha256",
      "SUM *FILE",
    ],
  ],
  kubernetes: "kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl"
    .split(" ")
    .map((name) => [`dl.k8s.io/release/v1.33.3/bin/linux/${go}`, name, `=${name}`, "FILE.sha256", "SUM"]),
  "kube-router": [
    [
      github("cloudnativelabs/kube-router", "v2.1.0"),
      `kube-router_2.1.0_linux_${go}.tar.gz`,
      "*kube-router LICENSE README.md",
      "kube-router_2.1.0_checksums.txt",
      "SUM  FILE",
    ],
  ],
  coredns: [
    [github("coredns/coredns", "v1.12.4"), `coredns_1.12.4_linux_${go}.tgz`, "*coredns", "FILE.sha256", "SUM  FILE"],
  ],
  kubeconform: [
    [
      github("yannh/kubeconform", "v0.7.0"),
      `kubeconform-linux-${go}.tar.gz`,
      "*kubeconform LICENSE",
      "CHECKSUMS",
      "SUM  FILE",
    ],
  ],
  versitygw: [
    [
      github("versity/versitygw", "v1.8.0"),
      `versitygw_v1.8.0_Linux_${goreleaser}.tar.gz`,
      "*STEM/versitygw STEM/NOTICE",
      "checksums.txt",
      "SUM  FILE",
    ],
  ],
  prometheus: [
    [
      github("prometheus/prometheus", "v3.13.5"),
      `prometheus-3.13.5.linux-${go}.tar.gz`,
      "*STEM/prometheus *STEM/promtool STEM/prometheus.yml",
      "sha256sums.txt",
      "SUM  FILE",
    ],
  ],
  actionlint: [
    [
      github("rhysd/actionlint", "v1.7.12"),
      `actionlint_1.7.12_linux_${go}.tar.gz`,
      "*actionlint docs/usage.md man/actionlint.1",
      "actionlint_1.7.12_checksums.txt",
      "SUM  FILE",
    ],
  ],
  oras: [
    [
      github("oras-project/oras", "v1.2.3"),
      `oras_1.2.3_linux_${go}.tar.gz`,
      "*oras LICENSE",
      "oras_1.2.3_checksums.txt",
      "SUM  FILE",
    ],
  ],
};

/**
 * Writes a release to `<site>/<host>/<path>`.
 * @param {string} site
 * @param {Published} published
 * @param {(name: string) => string} locate returns an executable's file
 */
export function publish(site, [base, file, content, checksums, line], locate) {
  const target = join(site, base, file);
  mkdirSync(dirname(target), { recursive: true });
  if (content.startsWith("=")) copyFileSync(locate(content.slice(1)), target);
  else {
    const cwd = mkdtempSync(join(site, "content-"));
    const paths = content
      .replaceAll("STEM", basename(file, ".tar.gz"))
      .split(" ")
      .map((entry) => {
        const path = entry.replace("*", "");
        mkdirSync(dirname(join(cwd, path)), { recursive: true });
        if (path === entry) writeFileSync(join(cwd, path), "");
        else copyFileSync(locate(basename(path)), join(cwd, path));
        return path;
      });
    execFileSync("tar", ["-I", file.endsWith(".zst") ? "zstd" : "gzip -1", "-cf", target, ...paths], { cwd });
    rmSync(cwd, { recursive: true });
  }
  const sum = createHash("sha256").update(readFileSync(target)).digest("hex");
  writeFileSync(
    join(site, base, checksums.replace("FILE", file)),
    `${line.replace("SUM", sum).replace("FILE", file)}\n`,
  );
}
