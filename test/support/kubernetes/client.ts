/** Access to a test cluster through its API. */
import { tryRun, run, type CommandOptions, type CommandResult } from "../command.ts";

/** Everything that another process needs to use a cluster. */
export interface Connection {
  index: number;
  kubeconfig: string;
  hostAddress: string;
  kubectlPath: string;
}

export class KubernetesClient implements Connection {
  readonly index: number;
  /** Path of the admin kubeconfig. */
  readonly kubeconfig: string;
  /** This host's address as seen from pods. */
  readonly hostAddress: string;
  readonly kubectlPath: string;
  /** Tears down the cluster, or empties it if it is shared. */
  readonly stop: () => Promise<void>;

  constructor({ index, kubeconfig, hostAddress, kubectlPath }: Connection, stop: () => Promise<void>) {
    this.index = index;
    this.kubeconfig = kubeconfig;
    this.hostAddress = hostAddress;
    this.kubectlPath = kubectlPath;
    this.stop = stop;
  }

  /**
   * Runs kubectl as admin; it must succeed.
   * @returns its stdout
   */
  kubectl(...args: readonly string[]): Promise<string> {
    return run(this.kubectlPath, ["--kubeconfig", this.kubeconfig, ...args]);
  }

  /** Runs kubectl and returns the result for any exit code. */
  tryKubectl(args: readonly string[], options?: CommandOptions): Promise<CommandResult> {
    return tryRun(this.kubectlPath, ["--kubeconfig", this.kubeconfig, ...args], options);
  }

  /** Applies objects with server-side apply. */
  async apply(objects: readonly object[]): Promise<void> {
    const input = objects.map((object) => JSON.stringify(object)).join("\n---\n");
    const args = ["apply", "--server-side", "--force-conflicts", "--filename", "-"];
    const { code, stdout, stderr } = await this.tryKubectl(args, { input });
    if (code !== 0) throw new Error(`kubectl apply ended with ${code}\n${stdout}${stderr}`);
  }
}
