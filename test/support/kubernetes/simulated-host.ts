/**
 * A simulated host of a test cluster: its own network, process and mount namespaces on the real host's kernel. If it is
 * stopped, or the process that started it exits for any reason, the kernel kills its processes and removes its mounts and
 * links. Needs root.
 */
import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { tryRun, run, type CommandOptions, type CommandResult } from "../command.ts";

/** Host-wide sysctls that a kubelet would change. It gets copies instead. */
const kernelSettings = ["vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops"];
const keySettings = ["kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes"];

/**
 * The init process: it reaps orphans and exits when its stdin closes. Files under /run and /var/lib are private and in
 * memory; logs go to the host's folder.
 */
const boot = `set -eu
mount --make-rshared /
hostname "$1"
mount -t tmpfs -o mode=0755 tmpfs /run
mkdir -p /run/lock /run/netns /run/own/upper /run/own/work
mount -t overlay -o lowerdir=/var/lib,upperdir=/run/own/upper,workdir=/run/own/work overlay /var/lib
mount --bind "$2/log" /var/log
shift 2
for name in "$@"; do
  copy=/run/own/$(basename "$name")
  cat "/proc/sys/$name" > "$copy"
  mount --bind "$copy" "/proc/sys/$name"
done
ip link set lo up
sysctl -qw net.ipv4.ip_forward=1
echo booted
while read -r _; do :; done`;

export interface HostProgram {
  name: string;
  /** Path of its log file. */
  log: string;
  /** Resolves with its exit code or signal. */
  ended: Promise<number | string>;
  hasEnded: () => boolean;
}

export class SimulatedHost {
  readonly name: string;
  /** Its folder on the real host. */
  readonly folder: string;
  #init: ChildProcessByStdio<Writable, Readable, null> | undefined;
  #programs: HostProgram[] = [];
  #pid = 0;

  constructor(name: string, folder: string) {
    this.name = name;
    this.folder = folder;
  }

  /** The pid of its init process, as seen from the real host. */
  get pid(): number {
    if (this.#pid === 0) throw new Error(`the machine ${this.name} is off`);
    return this.#pid;
  }

  get isOn(): boolean {
    return this.#pid !== 0;
  }

  /** The programs that are still running. */
  get programs(): readonly HostProgram[] {
    return this.#programs.filter((program) => !program.hasEnded());
  }

  /** Boots the host, with loopback as its only network. */
  async start(): Promise<void> {
    mkdirSync(join(this.folder, "log"), { recursive: true });
    const namespaces = ["--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"];
    const settings = [...kernelSettings, ...keySettings];
    const script = ["bash", "-c", boot, "machine", this.name, this.folder, ...settings];
    const log = openLog(join(this.folder, "boot.log"));
    const init = spawn("unshare", [...namespaces, "--propagation", "private", ...script], {
      stdio: ["pipe", "pipe", log],
    }) as ChildProcessByStdio<Writable, Readable, null>;
    closeSync(log);
    this.#init = init;
    const output = await Promise.race([once(init.stdout, "data"), once(init, "close")]);
    if (String(output[0]).trim() !== "booted") {
      throw new Error(`the machine ${this.name} does not start: ${tail(join(this.folder, "boot.log"))}`);
    }
    this.#pid = Number(readFileSync(`/proc/${init.pid ?? 0}/task/${init.pid ?? 0}/children`, "utf8").trim());
  }

  /** Simulates a power loss. Files are kept. */
  async stop(): Promise<void> {
    const init = this.#init;
    if (init === undefined) return;
    const closed = init.exitCode === null && init.signalCode === null ? once(init, "close") : undefined;
    // The kernel lets the init process exit only after all others have.
    if (closed !== undefined && this.isOn) process.kill(this.#pid, "SIGKILL");
    init.stdin.destroy();
    await closed;
    this.#init = undefined;
    this.#pid = 0;
    await Promise.all(this.#programs.map(({ ended }) => ended));
    this.#programs = [];
  }

  /** Runs a command on the host and returns the result for any exit code. */
  tryRun(command: readonly string[], options?: CommandOptions): Promise<CommandResult> {
    return tryRun("nsenter", this.#enter(command), options);
  }

  /** Runs a command on the host that must succeed, and returns its stdout. */
  run(command: readonly string[], options?: CommandOptions): Promise<string> {
    return run("nsenter", this.#enter(command), options);
  }

  /** Starts a program that runs until it exits or is stopped, or until the host stops. */
  launch(name: string, command: readonly string[], environment: Readonly<Record<string, string>> = {}): HostProgram {
    return this.launchWithStdin(name, command, environment);
  }

  /** Starts a program and allows writing lines to its stdin. */
  launchWithStdin(
    name: string,
    command: readonly string[],
    environment: Readonly<Record<string, string>> = {},
  ): HostProgram & { write: (line: string) => void } {
    const log = join(this.folder, `${name}.log`);
    const output = openLog(log);
    const child = spawn("nsenter", this.#enter(command), {
      stdio: ["pipe", output, output],
      env: { ...process.env, ...environment },
    }) as ChildProcessByStdio<Writable, null, null>;
    closeSync(output);
    // Ignore writes to a program that has exited.
    child.stdin.on("error", () => undefined);
    let exited = false;
    const ended = new Promise<number | string>((resolve) => {
      child.once("error", (error) => {
        exited = true;
        resolve(error.message);
      });
      child.once("exit", (code, signal) => {
        exited = true;
        resolve(code ?? String(signal));
      });
    });
    const program = { name, log, ended, hasEnded: () => exited };
    this.#programs.push(program);
    return { ...program, write: (line) => child.stdin.write(`${line}\n`) };
  }

  #enter(command: readonly string[]): string[] {
    return ["--target", String(this.pid), "--mount", "--net", "--uts", "--ipc", "--pid", "--", ...command];
  }
}

/** Returns the end of a log file. */
export function tail(file: string, characters = 3000): string {
  return readFileSync(file, "utf8").slice(-characters);
}

function openLog(file: string): number {
  return openSync(file, "a");
}
