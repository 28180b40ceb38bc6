/** An in-memory S3 service on the loopback interface. Tests intercept requests to imitate the quirks of real services. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import type { TestContext } from "node:test";
import type { ObjectStore } from "../../../object-store/object-store.ts";
import type { BackupRepository } from "../repository.ts";
import { openObjectStore, openRepository } from "../open.ts";
import type { BackupStorage, RepositorySettings } from "../location.ts";

export interface S3Request {
  readonly method: string;
  /** Relative to the prefix. Empty for a request to the bucket. */
  readonly name: string;
  readonly query: URLSearchParams;
  /** An interceptor deletes a header to make the service ignore it. */
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface MockObject {
  readonly body: Buffer;
  readonly modified: Date;
  readonly storageClass?: string;
}

/** The request is handled normally unless the interceptor has started a response. */
type Interceptor = (request: S3Request, response: ServerResponse) => unknown;

const prefix = "orders/";

export function sendError(response: ServerResponse, status: number, code: string): void {
  response.writeHead(status).end(`<Error><Code>${code}</Code><Message>${code}</Message></Error>`);
}

export function computeEtag(body: Buffer): string {
  return `"${createHash("md5").update(body).digest("hex")}"`;
}

export class MockS3 {
  readonly objects = new Map<string, MockObject>();
  readonly requests: S3Request[] = [];
  intercept: Interceptor = () => undefined;
  readonly #t: TestContext;
  #endpoint = "";
  #parts: Buffer[] = [];

  private constructor(t: TestContext) {
    this.#t = t;
  }

  static async start(t: TestContext): Promise<MockS3> {
    const mock = new MockS3(t);
    const server = createServer((incoming, response) => {
      void buffer(incoming).then(async (body) => {
        const { pathname, searchParams: query } = new URL(incoming.url ?? "", "http://127.0.0.1");
        const name = decodeURIComponent(pathname).slice(`/backups/${prefix}`.length);
        const request = { method: incoming.method ?? "", name, query, headers: incoming.headers, body };
        mock.requests.push({ ...request, headers: { ...request.headers } });
        await mock.intercept(request, response);
        if (!response.headersSent) mock.#handle(request, response);
      });
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => {
      server.close().closeAllConnections();
    });
    mock.#endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return mock;
  }

  /** Unencrypted by default, because deriving a key from a password is slow. */
  settings(storage: Partial<BackupStorage> = {}, changes: Partial<RepositorySettings> = {}): RepositorySettings {
    const keys = { accessKeyId: "test-key", secretAccessKey: "test-secret" };
    return {
      storage: { type: "s3", bucket: "backups", endpoint: this.#endpoint, encryption: false, ...keys, ...storage },
      defaults: { path: "", prefix },
      password: "test password",
      create: true,
      ...changes,
    };
  }

  async objectStore(...settings: Parameters<MockS3["settings"]>): Promise<ObjectStore> {
    const objectStore = await openObjectStore(this.settings(...settings));
    this.#t.after(() => objectStore.close());
    return objectStore;
  }

  async repository(...settings: Parameters<MockS3["settings"]>): Promise<BackupRepository> {
    const repository = await openRepository(this.settings(...settings));
    this.#t.after(() => repository.close());
    return repository;
  }

  store(name: string, body: Buffer, modified = new Date()): void {
    this.objects.set(name, { body, modified });
  }

  #handle(request: S3Request, response: ServerResponse): void {
    const { method, name, query, headers, body } = request;
    if (query.has("versions")) sendError(response, 501, "NotImplemented");
    else if (query.has("uploads") || query.has("uploadId")) this.#multipart(request, response);
    else if (name === "") response.end(this.#listing(query));
    else if (method === "GET" || method === "HEAD") this.#get(request, response);
    else if (headers["if-none-match"] === "*" && this.objects.has(name)) sendError(response, 412, "PreconditionFailed");
    else {
      if (method === "PUT") this.store(name, body);
      else this.objects.delete(name);
      response.end();
    }
  }

  #get({ name, headers }: S3Request, response: ServerResponse): void {
    const body = this.objects.get(name)?.body;
    if (body === undefined) sendError(response, 404, "NoSuchKey");
    else if ((headers["if-match"] ?? computeEtag(body)) !== computeEtag(body))
      sendError(response, 412, "PreconditionFailed");
    else {
      const start = Number(/\d+/.exec(headers.range ?? "0")?.[0]);
      if (headers.range !== undefined) {
        response.statusCode = 206;
        response.setHeader("content-range", `bytes ${start}-${body.length - 1}/${body.length}`);
      }
      response.setHeader("etag", computeEtag(body)).end(body.subarray(start));
    }
  }

  /** Supports one upload at a time. */
  #multipart({ method, name, query, body }: S3Request, response: ServerResponse): void {
    if (method === "PUT") this.#parts.push(body);
    else if (method === "POST" && query.has("uploadId")) this.store(name, Buffer.concat(this.#parts));
    else this.#parts = [];
    response.end(method === "PUT" ? "" : "<Result><UploadId>1</UploadId></Result>");
  }

  /** Omits KeyCount, as Swift and Scality do. */
  #listing(query: URLSearchParams): string {
    const contents = [...this.objects]
      .filter(([name]) => (prefix + name).startsWith(query.get("prefix") ?? ""))
      .map(
        ([name, { body, modified, storageClass = "STANDARD" }]) =>
          `<Contents><Key>${prefix}${name}</Key><Size>${body.length}</Size><ETag>${computeEtag(body)}</ETag>` +
          `<LastModified>${modified.toISOString()}</LastModified><StorageClass>${storageClass}</StorageClass></Contents>`,
      );
    return `<ListBucketResult>${contents.join("")}</ListBucketResult>`;
  }
}
