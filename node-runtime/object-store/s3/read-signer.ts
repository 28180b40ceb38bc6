/** Signs the requests of `direct-read.ts`. The SDK's signer alone needs an eighth of the CPU time of its whole middleware. */
import { GetObjectCommand } from "@aws-sdk/client-s3";
import type { BucketClient } from "./client.ts";
import type { SignedRequest } from "./direct-read.ts";

/** A request as the SDK would send it. */
interface SdkRequest extends Omit<SignedRequest, "target"> {
  readonly path: string;
}

const placeholder = "x";

export class ReadSigner {
  readonly #client: BucketClient;
  /** The request for {@link placeholder}. */
  #template: SdkRequest | undefined;

  constructor(client: BucketClient) {
    this.#client = client;
  }

  /**
   * @param name must not need escaping in a URL
   * @returns undefined if the bucket needs a different kind of signature, as a directory bucket does
   * @throws the SDK's errors about credentials and regions
   */
  async sign(name: string): Promise<SignedRequest | undefined> {
    this.#template ??= await this.#createTemplate();
    const { protocol, hostname, port, path, headers: model } = this.#template;
    const signingRegion = /\/\d{8}\/([^/]+)\/s3\/aws4_request/.exec(model["authorization"] ?? "")?.[1];
    if (signingRegion === undefined) return undefined;
    const { config } = this.#client.s3;
    const target = path.slice(0, -placeholder.length) + name;
    const unsigned = { host: model["host"] ?? "", "user-agent": model["user-agent"] ?? "" };
    const { headers } = await (
      await config.signer()
    ).sign(
      { method: "GET", protocol, hostname, path: target, headers: unsigned },
      { signingRegion, signingDate: new Date(Date.now() + config.systemClockOffset) },
    );
    return { protocol, hostname, port, target, headers };
  }

  /** Lets the SDK resolve the endpoint, without sending anything. */
  async #createTemplate(): Promise<SdkRequest> {
    const command = new GetObjectCommand(this.#client.address(placeholder));
    command.middlewareStack.add(
      () => (args) => Promise.resolve({ output: { $metadata: {}, request: args.request }, response: {} }),
      { step: "deserialize", priority: "high" },
    );
    return ((await this.#client.s3.send(command)) as unknown as { request: SdkRequest }).request;
  }
}
