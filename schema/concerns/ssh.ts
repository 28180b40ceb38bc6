/** Options shared by the targets that install systemd units over SSH. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { matching } from "../kit/matching.ts";
import { option } from "../kit/option.ts";
import { absolutePath, port } from "../kit/string-formats.ts";

/** Returns new schemas on each call, because metadata is attached to a schema. */
export const sshOptions = () => ({
  sshPort: option(port().default(22), { description: "SSH port of the host.", apply: "hot", impact: "none" }),
  sshUser: option(z.string().min(1).default("root"), {
    description: "SSH user. It must be root or have passwordless sudo.",
    apply: "hot",
    impact: "none",
  }),
  identityFile: option(absolutePath().optional(), {
    description: "Path of the SSH private key. If unset, ssh uses its agent and ~/.ssh/config.",
    apply: "hot",
    impact: "none",
    example: "/home/ada/.ssh/id_ed25519",
  }),
  knownHostsFile: option(absolutePath().optional(), {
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
