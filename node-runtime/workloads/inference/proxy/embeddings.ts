/**
 * The openai client requests base64 vectors and always decodes the result, but Ollama before 0.12.7 sends numbers. The
 * vectors are encoded here one at a time as they pass through, because a response may have thousands.
 */

const vectorPattern = /"embedding":\s*\[([^\]]*)\]/g;

export class Base64VectorEncoder {
  #pending = "";

  /** @returns the bytes that are ready to send; only vectors are changed */
  push(chunk: Buffer): Buffer {
    const text = this.#pending + chunk.toString("latin1");
    const end = text.lastIndexOf("}") + 1;
    this.#pending = text.slice(end);
    const ready = text.slice(0, end).replace(vectorPattern, (_all, list: string) => `"embedding":"${encode(list)}"`);
    return Buffer.from(ready, "latin1");
  }

  flush(): Buffer {
    return Buffer.from(this.#pending, "latin1");
  }
}

function encode(list: string): string {
  const values = list.trim() === "" ? [] : list.split(",");
  const bytes = Buffer.allocUnsafe(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeFloatLE(Number(value), 4 * index);
  return bytes.toString("base64");
}
