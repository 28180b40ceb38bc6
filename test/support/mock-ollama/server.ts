/**
 * A mock of Ollama 0.24.0, or of another server (profiles.ts), with configurable speed and faults. Runs in the test's process
 * or in its own (main.ts).
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { ResponseWriter, type GenerationRequest } from "./response-writer.ts";
import { errorBody, openaiModels, processes, show, tags, computeVector, type ResponseFormat } from "./responses.ts";
import { defaultBehaviour, FaultChooser, secretMessage, type MockBehaviour, type MockModel } from "./behaviour.ts";
import { profiles } from "./profiles.ts";
import { Recorder } from "./recorder.ts";

type Body = Readonly<Record<string, unknown>>;

const formatsByPath: Readonly<Record<string, ResponseFormat>> = {
  "/api/generate": "generate",
  "/api/chat": "chat",
  "/v1/chat/completions": "openai-chat",
  "/v1/completions": "openai-completion",
};

const embeddingPaths: ReadonlySet<string> = new Set(["/api/embed", "/api/embeddings", "/v1/embeddings"]);

export class MockOllama {
  readonly recorder = new Recorder();
  readonly #server: Server;
  readonly #writers = new Set<ResponseWriter>();
  #host = "127.0.0.1";
  #port = 0;
  #behaviour: MockBehaviour;
  #chooser: FaultChooser;

  private constructor(behaviour: MockBehaviour) {
    this.#behaviour = behaviour;
    this.#chooser = new FaultChooser(behaviour);
    this.#server = createServer((request, response) => {
      this.#receive(request, response);
    });
    // Keep idle connections open, as Go's server does.
    this.#server.keepAliveTimeout = 0;
    this.#server.requestTimeout = 0;
  }

  /** @param port 0 picks a free port */
  static async start(behaviour: Partial<MockBehaviour> = {}, port = 0, host = "127.0.0.1"): Promise<MockOllama> {
    const mock = new MockOllama({ ...defaultBehaviour, ...behaviour });
    mock.#host = host;
    mock.#port = port;
    await mock.accept();
    return mock;
  }

  get port(): number {
    return this.#port;
  }

  get url(): string {
    return `http://${this.#host}:${this.#port}`;
  }

  get behaviour(): MockBehaviour {
    return this.#behaviour;
  }

  /** Changes the behaviour for future requests. Passing faults or a seed resets the fault sequence. */
  set(changes: Partial<MockBehaviour>): void {
    this.#behaviour = { ...this.#behaviour, ...changes };
    if (changes.faults !== undefined || changes.seed !== undefined) this.#chooser = new FaultChooser(this.#behaviour);
  }

  /** Resumes hanging responses and removes all hang faults. */
  release(): void {
    this.set({ faults: this.#behaviour.faults.filter(({ kind }) => kind !== "hang") });
    for (const writer of this.#writers) writer.release();
  }

  /** Simulates a dead process: closes all connections and refuses new ones. */
  async refuse(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = once(this.#server, "close");
    this.#server.close();
    this.#server.closeAllConnections();
    await closed;
  }

  /** Starts listening. After {@link refuse}, it uses the same port. */
  async accept(): Promise<void> {
    if (this.#server.listening) return;
    this.#server.listen(this.#port, this.#host);
    await once(this.#server, "listening");
    this.#port = (this.#server.address() as AddressInfo).port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.refuse();
  }

  #receive(request: IncomingMessage, response: ServerResponse): void {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => {
      // Skip the middle of an image: parsing it would block the mock and distort concurrent measurements.
      if (chunk.length < 4_096 || chunk.includes(0x22) || this.#behaviour.keep > 0) chunks.push(chunk);
    });
    request.on("error", () => undefined);
    request.on("end", () => {
      this.#handle(request, chunks, response);
    });
  }

  #handle({ method = "GET", url = "/", headers }: IncomingMessage, chunks: Buffer[], response: ServerResponse): void {
    const text = Buffer.concat(chunks).toString();
    const parsed = parse(text);
    this.recorder.recordRequest({ method, path: url, headers, body: parsed ?? text }, this.#behaviour.keep);
    const [path = "/"] = url.split("?");
    const shape = formatsByPath[path];
    const generates = shape !== undefined || embeddingPaths.has(path);
    const { profile } = this.#behaviour;
    if (profile !== undefined && !(path.startsWith("/v1/") && (generates || path === "/v1/models"))) {
      send(response, 404, JSON.stringify(profiles[profile].unknownRoute));
      return;
    }
    const fault = this.#chooser.choose(generates);
    if (!generates) {
      if (fault?.kind === "hang") return;
      if (fault?.kind === "drop") response.destroy();
      else if (fault !== undefined) fail(response, path, fault.status ?? 500, fault.message ?? secretMessage);
      else this.#handleManagement(method, path, parsed ?? {}, response);
      return;
    }
    if (parsed === undefined) {
      fail(response, path, 400, text === "" ? "missing request body" : "invalid character in request body");
      return;
    }
    const model = withTag(parsed["model"]);
    if (!this.#behaviour.models.some(({ name }) => name === model)) {
      fail(response, path, 404, `model '${String(parsed["model"])}' not found`);
      return;
    }
    this.#load(model);
    if (shape === undefined) {
      this.#embed(path, parsed, fault, response);
      return;
    }
    const writer = new ResponseWriter(response, this.#parseRequest(path, shape, parsed), {
      behaviour: this.#behaviour,
      fault,
      recorder: this.recorder,
    });
    this.#writers.add(writer);
    writer.start(() => this.#writers.delete(writer));
  }

  #parseRequest(path: string, shape: ResponseFormat, body: Body): GenerationRequest {
    const openai = path.startsWith("/v1/");
    const options = asObject(body["options"]);
    const maxTokens = openai ? body["max_tokens"] : options["num_predict"];
    const { tokens } = this.#behaviour;
    return {
      path,
      shape,
      model: String(body["model"]),
      stream: openai ? body["stream"] === true : body["stream"] !== false,
      tokens: typeof maxTokens === "number" && maxTokens >= 0 ? Math.min(maxTokens, tokens) : tokens,
      includeUsage: asObject(body["stream_options"])["include_usage"] === true,
    };
  }

  /** Embeddings are not streamed, so their faults occur before the response. */
  #embed(path: string, body: Body, fault: ReturnType<FaultChooser["choose"]>, response: ServerResponse): void {
    const { recorder } = this;
    const { firstTokenMilliseconds: delay, promptTokens } = this.#behaviour;
    recorder.began();
    let ended = false;
    const end = (outcome: Parameters<Recorder["ended"]>[0]): void => {
      if (!ended) recorder.ended(outcome);
      ended = true;
    };
    response.once("close", () => {
      end(response.writableFinished ? "answered" : "cancelled");
    });
    if (fault?.kind === "hang") {
      recorder.hung();
      return;
    }
    if (fault?.kind === "drop") {
      end("dropped");
      response.destroy();
      return;
    }
    if (fault !== undefined) {
      end("errors");
      fail(response, path, fault.status ?? 500, fault.message ?? secretMessage);
      return;
    }
    const timer = setTimeout(() => {
      send(response, 200, JSON.stringify(embeddings(path, body, promptTokens)));
    }, delay);
    response.once("close", () => {
      clearTimeout(timer);
    });
  }

  /** Handles requests that do not run a model. */
  #handleManagement(method: string, path: string, body: Body, response: ServerResponse): void {
    const behaviour = this.#behaviour;
    const sendOk = (result: Record<string, unknown>): void => {
      send(response, 200, JSON.stringify(result));
    };
    switch (`${method} ${path}`) {
      case "GET /":
        response.end("Ollama is running");
        return;
      case "GET /api/version":
        sendOk({ version: behaviour.version });
        return;
      case "GET /api/tags":
        sendOk(tags(behaviour));
        return;
      case "GET /api/ps":
        sendOk(processes(behaviour));
        return;
      case "GET /v1/models":
        sendOk(openaiModels(behaviour));
        return;
      case "POST /api/show":
        if (this.#has(body["model"])) sendOk(show());
        else fail(response, path, 404, `model '${String(body["model"])}' not found`);
        return;
      case "POST /api/pull":
        this.#add({ name: withTag(body["model"] ?? body["name"]) });
        response.writeHead(200, { "content-type": "application/x-ndjson" });
        response.end(`${JSON.stringify({ status: "pulling manifest" })}\n${JSON.stringify({ status: "success" })}\n`);
        return;
      case "POST /api/copy":
        if (this.#has(body["source"])) this.#add({ name: withTag(body["destination"]) });
        response.writeHead(this.#has(body["source"]) ? 200 : 404).end();
        return;
      case "DELETE /api/delete":
        response.writeHead(this.#has(body["model"]) ? 200 : 404).end();
        this.set({ models: behaviour.models.filter(({ name }) => name !== withTag(body["model"])) });
        return;
      default:
        response.writeHead(404, { "content-type": "text/plain" }).end("404 page not found");
    }
  }

  #has(name: unknown): boolean {
    return this.#behaviour.models.some((model) => model.name === withTag(name));
  }

  #add(model: MockModel): void {
    if (!this.#has(model.name)) this.set({ models: [...this.#behaviour.models, model] });
  }

  #load(model: string): void {
    if (!this.#behaviour.loaded.includes(model)) this.set({ loaded: [...this.#behaviour.loaded, model] });
  }
}

function embeddings(path: string, body: Body, promptTokens: number): Record<string, unknown> {
  const { model } = body;
  if (path === "/api/embeddings") return { embedding: computeVector(String(body["prompt"])) };
  const vectors = [body["input"]].flat().map((text) => computeVector(String(text)));
  if (path === "/api/embed") {
    const times = { total_duration: 2_000_000, load_duration: 1_000_000 };
    return { model, embeddings: vectors, ...times, prompt_eval_count: promptTokens };
  }
  const usage = { prompt_tokens: promptTokens, total_tokens: promptTokens };
  const data = vectors.map((embedding, index) => ({ object: "embedding", embedding, index }));
  return { object: "list", data, model, usage };
}

function withTag(name: unknown): string {
  const text = typeof name === "string" ? name : "";
  return text.includes(":") ? text : `${text}:latest`;
}

function asObject(value: unknown): Body {
  return typeof value === "object" && value !== null ? (value as Body) : {};
}

/** Returns undefined if the string is not a JSON object. */
function parse(text: string): Body | undefined {
  if (text === "") return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? (value as Body) : undefined;
  } catch {
    return undefined;
  }
}

function send(response: ServerResponse, status: number, body: string): void {
  const headers = { "content-type": "application/json; charset=utf-8", "content-length": Buffer.byteLength(body) };
  response.writeHead(status, headers).end(body);
}

function fail(response: ServerResponse, path: string, status: number, message: string): void {
  send(response, status, errorBody(path, status, message));
}
