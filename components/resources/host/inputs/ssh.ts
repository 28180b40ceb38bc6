/** The inputs that resources on a remote host share. */
import * as z from "zod";
import { absolutePathInput } from "./common.ts";

const localPathInput = z.string().regex(/^~?\//, "must be an absolute path, or start with ~/");

export const sshInputs = {
  /** The host. Together with a name it identifies a unit. */
  host: z.string().min(1),
  /** The name that ssh connects to. Default: `host`. */
  sshHost: z.string().min(1).optional(),
  /** The SSH port. Default: that of the SSH config, or 22. */
  sshPort: z.int().optional(),
  /** The SSH user: root, or a user with passwordless sudo. Default: the first that works of the SSH config's user, root and the local user. */
  sshUser: z.string().min(1).optional(),
  /** Private key file. Default: ssh's default. */
  identityFile: localPathInput.optional(),
  /** Known hosts file. Unknown host keys are always rejected. Default: ssh's default. */
  knownHostsFile: localPathInput.optional(),
  /** The host through which ssh connects, as `[user@]host[:port]`. Default: none. */
  jumpHost: z.string().min(1).optional(),
};

/** Requests to a node are sent from its own host. */
export const sshAccessInputs = {
  ...sshInputs,
  /** The path of Node.js on the host. */
  node: z.string(),
};

export const awayInput = {
  /** The host is not contacted, and its units stay as they are. Default: false. */
  away: z.boolean().optional(),
};

export const installInputs = {
  /** Install directory for Node.js, the node runtime and other programs. Default: `/opt/quorumkit`. */
  installDirectory: absolutePathInput.default("/opt/quorumkit"),
  /** Path of Node.js 24 on the host. Default: one that quorumkit installs. */
  nodeBinary: absolutePathInput.optional(),
  /** The programs to install and to put on the unit's PATH, for example `etcd`. Default: none. */
  programs: z.array(z.string()).optional(),
  /** Whether an engine among them must support GPUs. Default: false. */
  gpus: z.boolean().optional(),
};

export const serviceUserInput = z.string().regex(/^[a-z_][a-z0-9_-]{0,31}$/, "must be a valid user name");

export const settingsInput = z
  .record(z.string().regex(/^[A-Z][\w-]*$/), z.string().regex(/^[^\n]*$/, "must be one line"))
  .optional();
