/**
 * The provider's gRPC service. `provider.main` of @pulumi/pulumi is not used because it cannot report a detailed diff, and
 * it hides the engine's address and the previous inputs from the provider.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import emptyMessages from "google-protobuf/google/protobuf/empty_pb.js";
import structMessages from "google-protobuf/google/protobuf/struct_pb.js";
import pluginMessages from "@pulumi/pulumi/proto/plugin_pb.js";
import providerGrpc from "@pulumi/pulumi/proto/provider_grpc_pb.js";
import providerMessages from "@pulumi/pulumi/proto/provider_pb.js";
import { canonicalJson } from "@quorumkit/schema";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { ComponentHost } from "./component-host.ts";
import { version } from "@quorumkit/schema/internal/version.ts";
import { connectEngine, type Log, InFlightCalls, waitForEngineExit } from "./lifetime.ts";
import { type Context, type DiffResult, type Handler, type PropertyChange, rejectionNotePrefix } from "./handler.ts";
import { createSecretRedactor, unknownValue, unwrap, wrap, type Unwrapped } from "./values.ts";

type Struct = InstanceType<typeof structMessages.Struct>;

const flushMs = 250;

/** The package schema. `npm run generate` writes it. */
export const schemaFile = join(import.meta.dirname, "..", "..", "generated", "provider-schema.json");

/**
 * Serves the handlers, by type token, until the engine that started the process exits. A manually started provider
 * (PULUMI_DEBUG_PROVIDERS) has no engine address and serves several engines. Prints the port, as all plugins do.
 */
export async function serve(handlers: ReadonlyMap<string, Handler>, args: readonly string[]): Promise<void> {
  const address = args.filter((arg, index) => !arg.startsWith("-") && args[index - 1] !== "--tracing")[0];
  const server = new grpc.Server({ "grpc.max_receive_message_length": 400 * 1024 * 1024 });
  const calls = new InFlightCalls();
  const components = new ComponentHost(address);
  const service = {
    ...createService(handlers, connectEngine(address)),
    construct: unary(components.construct.bind(components)),
  };
  server.addService(providerGrpc.ResourceProviderService, calls.track(service));
  const port = await promisify(server.bindAsync.bind(server))("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
  process.stdout.write(`${String(port)}\n`);

  const shutDown = () => {
    components.stop();
    // Rejects new calls and lets in-flight calls respond.
    const closed = new Promise((resolve) => {
      server.tryShutdown(resolve);
    });
    // The engine's connection does not always close, so the last responses get only a moment to be sent.
    void Promise.race([closed, calls.finished().then(() => delay(flushMs))])
      .then(() => calls.finished())
      .then(() => process.exit());
  };
  // The engine interrupts its plugins when it is done, and kills those still running after 5 seconds.
  process.on("SIGINT", shutDown).on("SIGTERM", shutDown);
  if (address !== undefined) void waitForEngineExit(address).then(shutDown);
}

/** Creates the service implementation. Exported for tests. */
export function createService(handlers: ReadonlyMap<string, Handler>, log: Log): grpc.UntypedServiceImplementation {
  const cancellation = new AbortController();
  /** The resources for which the engine has passed old inputs. */
  const recorded = new Set<string>();

  function resolve(urn: string, redact = (message: string) => message): { handler: Handler; context: Context } {
    const type = urn.split("::")[2]?.split("$").at(-1) ?? "";
    const handler = handlers.get(type);
    if (handler === undefined) throw new Error(`the quorumkit provider ${version} has no resource type ${type}`);
    return {
      handler,
      context: {
        urn,
        log: (severity, message) => log(urn, severity, redact(message)),
        signal: cancellation.signal,
        recorded: recorded.has(urn),
      },
    };
  }

  return {
    handshake: unary(() => {
      const response = new providerMessages.ProviderHandshakeResponse();
      response.setAcceptSecrets(true);
      // Applies only to the args of components, which then keep nested secrets, unknowns and dependencies in place.
      response.setAcceptOutputs(true);
      return response;
    }),
    checkConfig: unary((request: InstanceType<typeof providerMessages.CheckRequest>) => {
      const response = new providerMessages.CheckResponse();
      // Pulumi passes a default provider all config in its namespace, including `quorumkit:cluster`, and stores the response
      // in the state. This provider has no config, and a plaintext token from a stack file must not reach the state.
      const news = Object.entries(request.getNews()?.toJavaScript() ?? {});
      response.setInputs(toStruct(Object.fromEntries(news.filter(([name]) => /^(?:version$|plugin|__)/.test(name)))));
      return response;
    }),
    diffConfig: unary(() => new providerMessages.DiffResponse()),
    configure: unary(() => {
      const response = new providerMessages.ConfigureResponse();
      response.setAcceptsecrets(true);
      response.setAcceptoutputs(true);
      return response;
    }),
    getPluginInfo: unary(() => {
      const response = new pluginMessages.PluginInfo();
      response.setVersion(version);
      return response;
    }),
    getSchema: unary(async () => {
      const response = new providerMessages.GetSchemaResponse();
      response.setSchema(await readFile(schemaFile, "utf8"));
      return response;
    }),
    attach: unary(() => new emptyMessages.Empty()),
    cancel: unary(() => {
      cancellation.abort(new Error("cancelled"));
      return new emptyMessages.Empty();
    }),
    check: unary(async (request: InstanceType<typeof providerMessages.CheckRequest>) => {
      const news = read(request.getNews());
      const old = read(request.getOlds());
      const before = nonEmpty(old);
      const known = getKnownProperties(news);
      const redact = before === undefined ? (message: string) => message : createSecretRedactor(old, news);
      if (before !== undefined) recorded.add(request.getUrn());
      const { handler, context: common } = resolve(request.getUrn(), redact);
      const context = { ...common, unknowns: news.unknowns, randomSeed: request.getRandomseed_asU8() };
      const response = new providerMessages.CheckResponse();
      const failures = (await handler.check?.(context, before, known)) ?? [];
      const computed = failures.length === 0 ? ((await handler.completeInputs?.(context, before, known)) ?? {}) : {};
      const secret = Object.fromEntries(Object.entries(known).filter(([name]) => handler.secrets.includes(name)));
      // The program's inputs pass through unchanged, with their secret and unknown markers. Code generated by `pulumi
      // import` has no secret markers.
      const marked = wrap({ ...secret, ...computed }, handler.secrets);
      response.setInputs(toStruct({ ...request.getNews()?.toJavaScript(), ...marked }));
      for (const { property, reason } of failures) {
        const failure = new providerMessages.CheckFailure();
        // The engine prints the value of the property, which it finds only at the top level: otherwise it prints "{<nil>}".
        // It also prints secret values, such as the text of a kubeconfig.
        const isSecret = news.secrets.has(property) || handler.secrets.includes(property);
        if (Object.hasOwn(news.properties, property) && !isSecret) failure.setProperty(property);
        failure.setReason(redact(reason));
        response.addFailures(failure);
      }
      return response;
    }),
    diff: unary(async (request: InstanceType<typeof providerMessages.DiffRequest>) => {
      const old = read(request.getOlds());
      const news = read(request.getNews());
      const { handler, context } = resolve(request.getUrn(), createSecretRedactor(old, news));
      if (![...news.unknowns].every((name) => handler.secrets.includes(name))) {
        return toDiffResponse(diffWithUnknowns(handler, old, news));
      }
      // An unknown secret (a key that is yet to be generated) must not hide other changes, so diff with its old value.
      const compared = { ...news.properties, ...pick(old.properties, news.unknowns) };
      const difference = await handler.diff(context, request.getId(), old.properties, compared);
      for (const note of difference.notes) await context.log("info", note);
      return toDiffResponse(addUnknownChanges(difference, news.unknowns));
    }),
    create: unary(async (request: InstanceType<typeof providerMessages.CreateRequest>) => {
      const { handler, context } = resolve(request.getUrn());
      const inputs = read(request.getProperties());
      if (request.getPreview()) {
        const blockers = (await handler.findBlockers?.(getKnownProperties(inputs))) ?? [];
        for (const reason of blockers) await context.log("info", `${rejectionNotePrefix}${reason}`);
        const preview = new providerMessages.CreateResponse();
        preview.setProperties(toPreviewProperties(request.getProperties(), handler));
        return preview;
      }
      const { id, state } = await handler.create(context, inputs.properties);
      const response = new providerMessages.CreateResponse();
      response.setId(id);
      response.setProperties(write(state, handler, inputs));
      return response;
    }),
    read: unary(async (request: InstanceType<typeof providerMessages.ReadRequest>) => {
      const { handler, context } = resolve(request.getUrn());
      const old = read(request.getProperties());
      const found = await handler.read(context, request.getId(), old.properties);
      const response = new providerMessages.ReadResponse();
      if (found === undefined) return response;
      response.setId(request.getId());
      response.setProperties(write(found.state, handler, old));
      response.setInputs(write(found.inputs, handler, old));
      return response;
    }),
    update: unary(async (request: InstanceType<typeof providerMessages.UpdateRequest>) => {
      const old = read(request.getOlds());
      const news = read(request.getNews());
      const { handler, context } = resolve(request.getUrn(), createSecretRedactor(old, news));
      if (request.getPreview()) {
        const preview = new providerMessages.UpdateResponse();
        preview.setProperties(toPreviewProperties(request.getNews(), handler, getPredictedOutputs(request, handler)));
        return preview;
      }
      const state = await handler.update(context, request.getId(), old.properties, news.properties);
      const response = new providerMessages.UpdateResponse();
      response.setProperties(write(state, handler, news));
      return response;
    }),
    delete: unary(async (request: InstanceType<typeof providerMessages.DeleteRequest>) => {
      const { handler, context } = resolve(request.getUrn());
      await handler.delete(context, request.getId(), read(request.getProperties()).properties);
      return new emptyMessages.Empty();
    }),
  };
}

function unary<Request, Response>(
  handle: (request: Request) => Response | Promise<Response>,
): grpc.handleUnaryCall<Request, Response> {
  return (call, callback) => {
    Promise.resolve()
      .then(() => handle(call.request))
      .then(
        (response) => {
          callback(null, response);
        },
        (error: unknown) => {
          callback({ code: grpc.status.UNKNOWN, details: getErrorMessage(error) });
        },
      );
  };
}

function read(struct: Struct | undefined): Unwrapped {
  return unwrap(struct?.toJavaScript() ?? {});
}

function write(properties: Record<string, unknown>, handler: Handler, source: Unwrapped): Struct {
  return toStruct(wrap(properties, [...handler.secrets, ...source.secrets]));
}

function toStruct(properties: Record<string, unknown>): Struct {
  return structMessages.Struct.fromJavaScript(properties as Parameters<typeof structMessages.Struct.fromJavaScript>[0]);
}

/** Returns a resource's preview properties: the inputs unchanged, the predicted outputs, and unknowns for the rest. */
function toPreviewProperties(
  inputs: Struct | undefined,
  handler: Handler,
  known: Record<string, unknown> = {},
): Struct {
  const unknownOutputs = Object.fromEntries(handler.outputs.map((name) => [name, unknownValue]));
  return toStruct({ ...inputs?.toJavaScript(), ...unknownOutputs, ...wrap(known, handler.secrets) });
}

/** Predicts nothing while any input is unknown. */
function getPredictedOutputs(
  request: InstanceType<typeof providerMessages.UpdateRequest>,
  handler: Handler,
): Record<string, unknown> {
  const news = read(request.getNews());
  if (handler.predictOutputs === undefined || news.unknowns.size > 0) return {};
  return handler.predictOutputs(read(request.getOlds()).properties, news.properties);
}

function pick(properties: Readonly<Record<string, unknown>>, names: ReadonlySet<string>): Record<string, unknown> {
  return Object.fromEntries([...names].map((name) => [name, properties[name]]));
}

function addUnknownChanges({ changes, notes }: DiffResult, unknowns: ReadonlySet<string>): DiffResult {
  const unknownChanges = [...unknowns].map((path): PropertyChange => ({ path, kind: "update", input: true }));
  return { changes: [...changes, ...unknownChanges], notes };
}

function nonEmpty({ properties }: Unwrapped): Record<string, unknown> | undefined {
  return Object.keys(properties).length === 0 ? undefined : properties;
}

function getKnownProperties({ properties, unknowns }: Unwrapped): Record<string, unknown> {
  return Object.fromEntries(Object.entries(properties).filter(([name]) => !unknowns.has(name)));
}

/**
 * Diffs while some inputs are unknown. An unknown input that cannot change in place counts as a replacement: this is how the
 * engine finds out, before it replaces a host, which resources must be removed from it first.
 */
function diffWithUnknowns({ replacing }: Handler, old: Unwrapped, { properties, unknowns }: Unwrapped): DiffResult {
  const changed = replacing.filter(
    // An omitted input has its default, as it had before.
    (name) =>
      properties[name] !== undefined &&
      !unknowns.has(name) &&
      canonicalJson(old.properties[name]) !== canonicalJson(properties[name]),
  );
  const changes = [...unknowns, ...changed].map((path): PropertyChange => {
    return { path, kind: replacing.includes(path) ? "replace" : "update", input: true };
  });
  return { changes, notes: [] };
}

function toDiffResponse({ changes }: DiffResult): InstanceType<typeof providerMessages.DiffResponse> {
  const response = new providerMessages.DiffResponse();
  const { DIFF_SOME, DIFF_NONE } = providerMessages.DiffResponse.DiffChanges;
  response.setChanges(changes.length > 0 ? DIFF_SOME : DIFF_NONE);
  response.setHasdetaileddiff(changes.length > 0);
  // A node owns its port and data directory, so the old node must be deleted before the new one is created.
  response.setDeletebeforereplace(true);
  for (const change of changes) {
    const property = new providerMessages.PropertyDiff();
    property.setKind(toDiffKind(change));
    property.setInputdiff(change.input);
    response.getDetaileddiffMap().set(change.path, property);
    response.addDiffs(topLevelName(change.path));
    if (change.kind === "replace") response.addReplaces(topLevelName(change.path));
  }
  return response;
}

function topLevelName(path: string): string {
  return /^[^.[]+/.exec(path)?.[0] ?? path;
}

function toDiffKind({ kind }: PropertyChange) {
  const kinds = providerMessages.PropertyDiff.Kind;
  if (kind === "add") return kinds.ADD;
  if (kind === "delete") return kinds.DELETE;
  return kind === "replace" ? kinds.UPDATE_REPLACE : kinds.UPDATE;
}
