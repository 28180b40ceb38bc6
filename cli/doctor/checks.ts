/** Evaluates what the probes found on a host. Pure: all gathered data is passed in. */
import { describeNodejsBug } from "@quorumkit/schema/internal/nodejs-version.ts";
import { count } from "../options.ts";
import type { RequiredPort } from "./requirements.ts";

export interface Finding {
  /** What was checked, for example `Pulumi`. */
  name: string;
  /**
   * `warning`: the stack still works. `missing`: a prerequisite on this host. `failed`: a check of the deployed stack.
   * `unknown`: the check could not run.
   */
  state: "ok" | "warning" | "missing" | "failed" | "unknown";
  /** The version and path, or the problem. */
  found: string;
  /** The fix: a command or a manual step. */
  fix?: string;
  /** The name of the deployed component that the finding is about. */
  component?: string;
}

const day = 86_400_000;
const gibibyte = 1024 ** 3;

/** Checks the Node.js that runs the kit's provider and its nodes. */
export function checkNodeVersion(version: string, path: string): Finding {
  const name = "Node.js 24";
  const fix = "npm install --save-dev node@24";
  if (!(Number(version.split(".")[0]) >= 24)) return { name, state: "missing", found: `${version} is too old`, fix };
  const bug = describeNodejsBug(version);
  if (bug !== undefined) return { name, state: "warning", found: `${path}: ${bug}`, fix };
  return { name, state: "ok", found: `${version}, ${path}` };
}

/** Reports a program's location, or why the installed candidates were rejected. */
export function checkProgram(
  name: string,
  found: string | undefined,
  rejected: readonly string[],
  fix: string,
): Finding {
  if (found !== undefined) return { name, state: "ok", found };
  return { name, state: "missing", found: rejected.length === 0 ? "not found" : rejected.join("; "), fix };
}

/** Pulumi's state backend and how it encrypts secrets. */
export interface PulumiLogin {
  backend: string | undefined;
  /** Whether the backend holds the encryption keys itself, or the stack names a different secrets provider. */
  keepsKeys: boolean;
  /** A short description of the passphrase source. */
  passphrase: string | undefined;
}

export function checkLogin({ backend, keepsKeys, passphrase }: PulumiLogin, start: string): Finding[] {
  const login: Finding = { name: "Pulumi login", state: "ok", found: backend ?? "" };
  if (backend === undefined) {
    const fix = `run pulumi login --local, or ${start}, which logs in for you`;
    return [{ ...login, state: "missing", found: "no state backend is configured", fix }];
  }
  if (keepsKeys) return [login];
  const name = "Passphrase";
  if (passphrase !== undefined) return [login, { name, state: "ok", found: passphrase }];
  const fix = `export PULUMI_CONFIG_PASSPHRASE_FILE=<file>, or run ${start}, which generates and saves a passphrase`;
  return [login, { name, state: "missing", found: "no passphrase is set for encrypting secrets", fix }];
}

export interface ProbedPort extends RequiredPort {
  /** The error code from binding it. Undefined if it can be bound. */
  code: string | undefined;
  /** The listener. Undefined if the OS does not report it. */
  listener?: string | undefined;
  /** Whether the listener belongs to this stack. */
  own?: boolean;
}

export function checkPorts(ports: readonly ProbedPort[]): Finding[] {
  const name = "Ports";
  const problems = ports.flatMap((port) => checkPort(port) ?? []);
  if (problems.length > 0) return problems;
  const own = ports.filter((port) => port.own === true).length;
  const numbers = ports.map(({ port }) => port).join(", ");
  const state = own === 0 ? "free" : own === ports.length ? "in use by this stack" : "free or in use by this stack";
  return ports.length === 0 ? [] : [{ name, state: "ok", found: `${numbers}: ${state}` }];
}

function checkPort({ address, port, option, code, listener, own }: ProbedPort): Finding | undefined {
  if (code === undefined || own === true) return undefined;
  const name = `Port ${port}`;
  const another = `set ${option} to a different port`;
  if (code === "EADDRINUSE") {
    const by = listener === undefined ? "" : ` by ${listener}`;
    return { name, state: "missing", found: `in use${by}`, fix: `stop the process that uses the port, or ${another}` };
  }
  if (code === "EACCES") return { name, state: "missing", found: "only root can bind this port", fix: another };
  if (code === "EADDRNOTAVAIL" || code === "ENOTFOUND") {
    const fix = "use an address of this host, for example 127.0.0.1";
    return { name, state: "missing", found: `${address} is not an address of this host`, fix };
  }
  return { name, state: "missing", found: `cannot bind the port (${code})`, fix: another };
}

/** CPU cores, and memory in bytes. */
export interface Capacity {
  cores: number;
  memory: number;
}

/** Too little capacity is only a warning: requests are not limits, so the nodes still run, but slowly. */
export function checkCapacity(available: Capacity, requested: Capacity): Finding {
  const name = "CPU and memory";
  const describe = ({ cores, memory }: Capacity) => `${count(cores, "core")}, ${(memory / gibibyte).toFixed(1)} GiB`;
  // An 8 GiB host reports slightly less.
  if (available.cores >= requested.cores && available.memory >= requested.memory * 0.95) {
    return { name, state: "ok", found: `${describe(available)}; the stack requests ${describe(requested)}` };
  }
  const fix = "lower resources.requests, or use a larger host";
  return {
    name,
    state: "warning",
    found: `${describe(available)}, but the stack requests ${describe(requested)}`,
    fix,
  };
}

/** A certificate in use. `expiresAt` is undefined if the file is not a readable certificate. */
export interface Certificate {
  file: string;
  expiresAt: number | undefined;
  /** Whether `pulumi up` renews it. */
  renewed: boolean;
}

export function checkCertificates(certificates: readonly Certificate[], now: number, start: string): Finding[] {
  const name = "Certificates";
  const expiring = certificates.flatMap(({ file, expiresAt, renewed }): Finding[] => {
    const fix = renewed ? `run ${start} to renew the certificate` : `put a new certificate in ${file}`;
    if (expiresAt === undefined)
      return [{ name, state: "missing", found: `${file} does not contain a certificate`, fix }];
    const left = Math.floor((expiresAt - now) / day);
    if (left >= 30) return [];
    if (expiresAt <= now)
      return [{ name, state: "missing", found: `${file} expired on ${formatDate(expiresAt)}`, fix }];
    return [{ name, state: "warning", found: `${file} expires on ${formatDate(expiresAt)}`, fix }];
  });
  if (expiring.length > 0 || certificates.length === 0) return expiring;
  const first = Math.min(...certificates.map(({ expiresAt }) => expiresAt ?? 0));
  return [{ name, state: "ok", found: `${certificates.length} found, the first expires on ${formatDate(first)}` }];
}

function formatDate(time: number): string {
  return new Date(time).toISOString().slice(0, 10);
}

/** In bytes. With less, a node has no space for its log and a snapshot. */
const minFreeDisk = gibibyte;

export function checkDisk(directory: string, free: number): Finding {
  const name = "Disk";
  const found = `${(free / gibibyte).toFixed(1)} GiB free at ${directory}`;
  if (free >= minFreeDisk) return { name, state: "ok", found };
  return { name, state: "missing", found, fix: "free up disk space, or move storage.data_dir to a different disk" };
}

/** `missing` lists the images that are not on the Docker host. */
export function checkImages(missing: readonly string[], count: number): Finding {
  const name = "Images";
  const own = missing.filter((image) => image.startsWith("quorumkit/"));
  if (own.length > 0)
    return { name, state: "missing", found: `${own.join(", ")}: not built`, fix: "npx quorumkit images" };
  const pulled = missing.length === 0 ? "" : `; will be pulled on start: ${missing.join(", ")}`;
  return { name, state: "ok", found: `${count - missing.length} of ${count} present${pulled}` };
}
