/** The target single-node, as a process on this host. */
import { join } from "node:path";
import { findCommands } from "../../support/markdown.ts";
import type { Changes } from "../../support/pulumi-project.ts";
import type { Environment } from "../stack.ts";
import { LocalStack } from "./local-cluster.ts";

class SingleNodeStack extends LocalStack {
  protected override getTarget(lifecycle: Changes): Changes {
    return { kind: "single-node", single_node: lifecycle };
  }

  protected override getNodeDirectory(): string {
    return this.directory;
  }

  override restoreInPlace(restorePoint = ""): Promise<void> {
    return this.shell(findCommands("restore", '"$dir/node.yaml" --stop').replace(/--at \S+/, restorePoint));
  }

  protected override get backupLocation(): string {
    return join(`${this.first.dataDirectory}-backups`, this.clusterName);
  }
}

export function startSingleNode(): Promise<Environment> {
  return Promise.resolve(SingleNodeStack.createEnvironment());
}
