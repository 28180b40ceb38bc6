/** Bounds the memory of write requests: a request waits for its turn before its body is read. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { allowSlowBody } from "../../../http/error-handlers.ts";
import type { VectorSettings } from "../settings.ts";

interface Ticket {
  readonly bytes: number;
  readonly isBatch: boolean;
  readonly admit: () => void;
}

/** A single document of this size does not wait behind batches. The connection limit bounds their number. */
const maxUnqueuedBytes = 64 * 1024;

export class WriteAdmission {
  readonly #settings: () => VectorSettings;
  /** In order of arrival. */
  readonly #waiting = new Set<Ticket>();
  readonly #active = new Set<Ticket>();
  #bytes = 0;
  #batches = 0;

  constructor(settings: () => VectorSettings) {
    this.#settings = settings;
  }

  /**
   * Calls `admit` when the request may proceed.
   * @returns a function that ends or cancels the request
   */
  enqueue(ticket: Ticket): () => void {
    this.#waiting.add(ticket);
    this.#admitWaiting();
    return () => {
      this.#waiting.delete(ticket);
      if (this.#active.delete(ticket)) {
        this.#bytes -= ticket.bytes;
        this.#batches -= Number(ticket.isBatch);
      }
      this.#admitWaiting();
    };
  }

  /** Returns an `onRequest` hook. */
  hook(isBatch: boolean): (request: FastifyRequest, reply: FastifyReply, done: () => void) => void {
    return ({ raw, headers }, reply, done) => {
      if (reply.raw.closed) return;
      const { writes, requestTimeout } = this.#settings();
      const declared = Number(headers["content-length"] ?? writes.maxBody);
      if (!isBatch && declared <= maxUnqueuedBytes) {
        done();
        return;
      }
      let timer: NodeJS.Timeout | undefined;
      // The time limit for the upload starts when the node is ready to read it.
      allowSlowBody(raw);
      const admit = (): void => {
        if (!raw.complete) timer = setTimeout(() => raw.complete || raw.socket.destroy(), requestTimeout).unref();
        if (!reply.sent) done();
      };
      // An oversized body is rejected without being read.
      const release = this.enqueue({ bytes: declared > writes.maxBody ? 0 : declared, isBatch, admit });
      reply.raw.once("close", () => {
        if (raw.complete) clearTimeout(timer);
        release();
      });
    };
  }

  #admitWaiting(): void {
    const { bufferSize, maxConcurrent } = this.#settings().writes;
    for (const ticket of this.#waiting) {
      if (ticket.isBatch && this.#batches >= maxConcurrent) continue;
      // A body that is larger than the buffer runs alone. Later requests wait behind it, so that it cannot starve.
      if (this.#active.size > 0 && this.#bytes + ticket.bytes > bufferSize) return;
      this.#waiting.delete(ticket);
      this.#active.add(ticket);
      this.#bytes += ticket.bytes;
      this.#batches += Number(ticket.isBatch);
      ticket.admit();
    }
  }
}
