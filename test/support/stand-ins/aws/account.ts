/** An AWS account that exists only as files, for running the AWS components on the real Pulumi engine. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { KubeConfig } from "@kubernetes/client-node";

export interface StubOperation {
  operation: "create" | "update" | "delete";
  /** The resource's class, for example `NatGateway`. */
  kind: string;
  name: string;
  inputs: Record<string, unknown>;
}

interface StubAccount {
  /** The environment for Pulumi. It has no AWS credentials, so no SDK can send a request either. */
  env: NodeJS.ProcessEnv;
  /** Returns what the provider has done, in order. */
  listOperations: () => Promise<StubOperation[]>;
}

/** Every EKS cluster in the account is the Kubernetes cluster of `kubeconfig`. */
export async function createStubAccount(
  directory: string,
  base: NodeJS.ProcessEnv,
  kubeconfig?: string,
): Promise<StubAccount> {
  await mkdir(directory);
  const write = (name: string, value: object) =>
    writeFile(join(directory, name), JSON.stringify(value), { mode: 0o600 });
  for (const name of ["config", "operations", "hosts"]) await writeFile(join(directory, name), "");
  if (kubeconfig !== undefined) {
    const config = new KubeConfig();
    config.loadFromFile(kubeconfig);
    const cluster = config.getCurrentCluster();
    const user = config.getCurrentUser();
    const read = async (file?: string, data = "") =>
      file === undefined ? Buffer.from(data, "base64") : readFile(file);
    const ca = await read(cluster?.caFile, cluster?.caData);
    await write("cluster.json", { endpoint: cluster?.server, certificateAuthority: { data: ca.toString("base64") } });
    const status =
      user?.token === undefined
        ? {
            clientCertificateData: String(await read(user?.certFile, user?.certData)),
            clientKeyData: String(await read(user?.keyFile, user?.keyData)),
          }
        : { token: user.token };
    await write("credential.json", {
      apiVersion: "client.authentication.k8s.io/v1beta1",
      kind: "ExecCredential",
      status,
    });
  }
  return {
    env: {
      ...Object.fromEntries(Object.entries(base).filter(([name]) => !name.startsWith("AWS_"))),
      PATH: [import.meta.dirname, base["PATH"]].join(delimiter),
      AWS_STUB_DIRECTORY: directory,
      AWS_CONFIG_FILE: join(directory, "config"),
      AWS_SHARED_CREDENTIALS_FILE: join(directory, "config"),
      AWS_EC2_METADATA_DISABLED: "true",
      KUBECONFIG: join(directory, "no-kubeconfig"),
      PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: "true",
    },
    listOperations: async () => {
      const lines = (await readFile(join(directory, "operations"), "utf8")).split("\n").slice(0, -1);
      return lines.map((line) => JSON.parse(line) as StubOperation);
    },
  };
}
