/**
 * Cached root file systems of minimal Debian hosts, built with debootstrap for use without a registry. Measured (2 cores):
 * debootstrap 67 s, the packages of a systemd host 12 s more; 95 and 125 MB.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { run } from "./command.ts";
import { cacheDirectory, ensureDebianPackages, publishDirectory, withLock } from "./toolchain.ts";

const suite = "trixie";
const mirror = "http://deb.debian.org/debian";

/** Removes what Debian's own slim images omit. */
const slim = [
  "cd usr/share && rm -rf man info locale lintian linda groff && cd ../..",
  "find usr/share/doc -mindepth 2 ! -name copyright -delete 2>/dev/null || true",
  "rm -rf var/cache/apt/archives/*.deb var/cache/apt/*.bin var/lib/apt/lists/* var/log/*.log var/log/apt",
].join("\n");

const debootstrap = `debootstrap --variant=minbase ${suite} "$1" ${mirror}
cd "$1"
${slim}`;

/** policy-rc.d stops Debian from starting the services that it installs. Each copy generates its own ssh host keys. */
const addHost = `cp -a "$2/." "$1"
cd "$1"
printf '#!/bin/sh\\nexit 101\\n' > usr/sbin/policy-rc.d
chmod 0755 usr/sbin/policy-rc.d
export DEBIAN_FRONTEND=noninteractive
chroot . apt-get -qq update
chroot . apt-get -qq install --yes --no-install-recommends systemd systemd-sysv dbus openssh-server sudo nftables
rm -f usr/sbin/policy-rc.d etc/ssh/ssh_host_* etc/machine-id
: > etc/machine-id
# A container cannot load kernel modules.
ln -s /dev/null etc/systemd/system/systemd-modules-load.service
${slim}`;

/** Node.js 20 and its npm are the upstream builds. Debian's would add Python and the headers for native addons. */
const addPrerequisites = `cp -a "$2/." "$1"
cd "$1"
export DEBIAN_FRONTEND=noninteractive
chroot . apt-get -qq update
chroot . apt-get -qq install --yes --no-install-recommends ca-certificates curl docker-cli jq
npm install --global --prefix usr/local --ignore-scripts --no-audit --no-fund node-linux-${process.arch}@20.20.2 npm@10
${slim}`;

/** Unpacks packages from the archive without installing them or their dependencies. */
const unpack = `cp -a "$2" "$1/.root"
cd "$1"
export DEBIAN_FRONTEND=noninteractive
chroot .root apt-get -qq update
chroot .root sh -euc 'mkdir /debs && cd /debs && exec apt-get -qq -o APT::Sandbox::User=root download "$@"' sh PACKAGES
for file in .root/debs/*.deb; do
  dpkg-deb --extract "$file" "$(dpkg-deb --field "$file" Package)"
done
rm -rf .root`;

/** Returns the folder of a minimal Debian, like debian:trixie-slim. Do not modify it. */
export function provideBaseRoot(): Promise<string> {
  return provideRoot("base", debootstrap, () => Promise.resolve([]));
}

/** Returns the folder of a Debian host with systemd and an ssh server, but without Node.js or curl. */
export function provideHostRoot(): Promise<string> {
  return provideRoot("host", `${debootstrap}\n${addHost}`, async () => [await provideBaseRoot()], addHost);
}

/** Returns the folder of a Debian host with only the prerequisites of the quick starts. Do not modify it. */
export function provideUserRoot(): Promise<string> {
  return provideRoot("user", addPrerequisites, async () => [await provideBaseRoot()]);
}

/** Returns a folder with the files of Debian packages, one subfolder per package. Do not modify it. */
export function providePackageFiles(packages: readonly string[]): Promise<string> {
  const script = unpack.replace("PACKAGES", packages.join(" "));
  return provideRoot("files", script, async () => [await provideBaseRoot()]);
}

/** The cache key covers everything that affects the content: the scripts and the architecture. */
async function provideRoot(
  name: string,
  recipe: string,
  prepare: () => Promise<string[]>,
  script = recipe,
): Promise<string> {
  const key = createHash("sha256")
    .update(JSON.stringify([recipe, process.arch]))
    .digest("hex")
    .slice(0, 16);
  const directory = join(cacheDirectory("roots"), `debian-${suite}-${name}-${key}`);
  if (existsSync(directory)) return directory;
  const baseRoots = await prepare();
  await ensureDebianPackages(["debootstrap"]);
  await withLock(
    `${directory}.lock`,
    (pid) => {
      console.error(`waiting for process ${pid}, which is making ${directory}`);
    },
    async () => {
      if (existsSync(directory)) return;
      // A separate mount namespace ensures that nothing stays mounted.
      const args = ["--mount", "--propagation", "private", "sh", "-euc", script, "sh"];
      await publishDirectory(directory, async (temporary) => {
        await run("chmod", ["0755", temporary]);
        await run("unshare", [...args, temporary, ...baseRoots], { timeout: 600_000 });
      });
    },
  );
  return directory;
}
