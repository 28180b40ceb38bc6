/**
 * The openai client asks for vectors in base64, and decodes whatever comes; Ollama before 0.12.7 sends numbers all the
 * same. They are encoded here one vector at a time, as they pass: an answer may have thousands.
 */

const numbers = /"embedding":\s*\[([^\]]*)\]/g;

export class Base64Vectors {
  #held = "";

  /** @returns what is ready to go on; bytes other than vectors stay as they are */
  push(chunk: Buffer): Buffer {
    const text = this.#held + chunk.toString("latin1");
    const end = text.lastIndexOf("}") + 1;
    this.#held = text.slice(end);
    const ready = text.slice(0, end).replace(numbers, (_all, list: string) => `"embedding":"${encode(list)}"`);
    return Buffer.from(ready, "latin1");
  }

  rest(): Buffer {
    return Buffer.from(this.#held, "latin1");
  }
}

function encode(list: string): string {
  const values = list.trim() === "" ? [] : list.split(",");
  const bytes = Buffer.allocUnsafe(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeFloatLE(Number(value), 4 * index);
  return bytes.toString("base64");
}
