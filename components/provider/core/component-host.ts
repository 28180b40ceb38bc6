/**
 * Forwards `Construct` calls to a child process (components/construct.ts). Pulumi's SDK takes seconds to load, blocks the
 * event loop while a component plans, and handles every uncaught error, so it must not run next to the resource handlers.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { extname, join } from "node:path";
import { createInterface } from "node:readline";
import * as grpc from "@grpc/grpc-js";
import structMessages from "google-protobuf/google/protobuf/struct_pb.js";
import providerGrpc from "@pulumi/pulumi/proto/provider_grpc_pb.js";
import type providerMessages from "@pulumi/pulumi/proto/provider_pb.js";
import { toOutputValues } from "./values.ts";

type Client = InstanceType<typeof providerGrpc.ResourceProviderClient>;
type Request = InstanceType<typeof providerMessages.ConstructRequest>;
type Response = InstanceType<typeof providerMessages.ConstructResponse>;

const program = join(import.meta.dirname, "..", "..", `construct${extname(import.meta.url)}`);

/** Starts the child process on first use. */
export class ComponentHost {
  #process: ChildProcess | undefined;
  #client: Promise<Client> | undefined;
  readonly #engineAddress: string | undefined;

  constructor(engineAddress: string | undefined) {
    this.#engineAddress = engineAddress;
  }

  async construct(request: Request): Promise<Response> {
    const client = await (this.#client ??= this.#start());
    const inputs = toOutputValues(request.getInputs()?.toJavaScript() ?? {});
    request.setInputs(structMessages.Struct.fromJavaScript(inputs as Record<string, structMessages.JavaScriptValue>));
    return new Promise((resolve, reject) => {
      client.construct(request, (error, response) => {
        // The message lists all problems. With the error's metadata, the engine would print each of them twice.
        if (error === null) resolve(response);
        else reject(new Error(error.details));
      });
    });
  }

  /** Fails the calls in flight. They would otherwise wait for an engine that has exited. */
  stop(): void {
    this.#process?.kill();
  }

  async #start(): Promise<Client> {
    if (this.#engineAddress === undefined) throw new Error("a manually started provider cannot create components");
    const child = spawn(process.execPath, [program, this.#engineAddress], { stdio: ["pipe", "pipe", "inherit"] });
    this.#process = child;
    const port = await new Promise<string>((resolve, reject) => {
      createInterface(child.stdout).once("line", resolve);
      child.on("error", reject).on("exit", (code, signal) => {
        reject(new Error(`${program} exited with ${signal ?? `code ${String(code)}`}`));
      });
    });
    return new providerGrpc.ResourceProviderClient(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), {
      "grpc.enable_http_proxy": 0,
    });
  }
}
