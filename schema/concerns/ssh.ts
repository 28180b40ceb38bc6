/** Options shared by the targets that install systemd units over SSH. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { matching } from "../kit/matching.ts";
import { option } from "../kit/option.ts";
import { absolutePath, homeOrAbsolutePath, port } from "../kit/string-formats.ts";

/** Returns new schemas on each call, because metadata is attached to a schema. */
export const sshOptions = () => ({
  sshPort: option(port().optional(), {
    description: "SSH port of the host. Defaults to the port in your SSH config, or 22.",
    apply: "hot",
    impact: "none",
    example: 2222,
  }),
  sshUser: option(z.string().min(1).optional(), {
    description:
      "SSH user. It must be root or have passwordless sudo. Defaults to the first that works of the user in your SSH config, root and your own user.",
    apply: "hot",
    impact: "none",
    example: "deploy",
  }),
  identityFile: option(homeOrAbsolutePath().optional(), {
    description: "Path of the SSH private key. If unset, ssh uses its agent and ~/.ssh/config.",
    apply: "hot",
    impact: "none",
    example: "~/.ssh/id_ed25519",
  }),
  knownHostsFile: option(homeOrAbsolutePath().optional(), {
    description: "Path of the SSH known_hosts file. Unknown host keys are always rejected.",
    apply: "hot",
    impact: "none",
    example: "/etc/ssh/ssh_known_hosts",
  }),
});

const account = () =>
  matching(
    /^[a-z_][a-z0-9_-]{0,31}$/,
    "a user name: up to 32 lower-case letters, digits and _ -, starting with a letter or _",
  );

export const unitOptions = () => ({
  serviceUser: option(account().default("quorumkit"), {
    description: "User account that runs the node. It is created as a system user if it does not exist.",
    apply: "rolling",
    impact: "none",
  }),
  installDirectory: option(absolutePath().default("/opt/quorumkit"), {
    description: "Directory on the host in which the node runtime is installed.",
    apply: "rolling",
    impact: "none",
  }),
  nodeBinary: option(absolutePath().optional(), {
    description: "Path of Node.js 24 on the host. If unset, quorumkit installs one for the host's CPU architecture.",
    apply: "rolling",
    impact: "none",
    example: "/usr/bin/node",
  }),
  restartDelay: option(duration({ min: "1s", max: "10m" }).default("5s"), {
    description: "Delay before systemd restarts a failed node (RestartSec).",
    apply: "rolling",
    impact: "none",
  }),
  memoryMax: option(
    matching(
      /^(?:\d+(?:\.\d+)?[KMGT]?|(?:[1-9]\d?|100)%|infinity)$/,
      "a size in systemd's format, for example 512M, 1.5G, 80% or infinity",
    ).default("infinity"),
    {
      description: "Memory limit of the unit (MemoryMax).",
      apply: "rolling",
      impact: "none",
    },
  ),
});
